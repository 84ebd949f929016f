/** The schema of a CRD's version, in passes: the root, structure and defaults, every subschema's keywords, CEL. */

import { type JsonSchema, structuralOf } from '../../../../kube/api/crd/structural.ts';
import { forbidden, invalid } from '../../../../kube/api/validation/constraints.ts';
import { cases, define, optional, type Rule, validate, whenParent } from '../../../../kube/api/validation/rules.ts';
import { type FieldError, fieldErrors, isFull, type Path } from '../../../../kube/schema/errors/field-error.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { defaultProblems } from '../../custom/schema/default-problems.ts';
import { goSchema } from '../../custom/schema/go-schema.ts';
import { structuralProblems, unsupportedKeyword } from '../../custom/schema/structural-problems.ts';
import { celProblems } from './custom-resource-definition-cel.ts';
import { extensionKeywords, type KeywordScope, openApiKeywords } from './custom-resource-definition-keywords.ts';
import { childSites, type Site } from './schema-sites.ts';

export interface SchemaOptions extends Pick<KeywordScope, 'waived'> {
  readonly minor: Minor;
  readonly hasStatus: boolean;
  readonly structural: boolean;
  readonly prunedDefaults: boolean;
  /** False for a schema that an update leaves alone. */
  readonly limitRuleCost: boolean;
}

/** The keywords that still mean the same when the status is validated by itself, by their Go names. */
const atRoot = [
  'Description',
  'Type',
  'Format',
  'Title',
  'Maximum',
  'ExclusiveMaximum',
  'Minimum',
  'ExclusiveMinimum',
  'MaxLength',
  'MinLength',
  'Pattern',
  'MaxItems',
  'MinItems',
  'UniqueItems',
  'MultipleOf',
  'Required',
  'Items',
  'Properties',
  'ExternalDocs',
  'Example',
  'XPreserveUnknownFields',
  'XValidations',
];

const WITH_STATUS = 'at the root of the schema if the status subresource is enabled';

/** The first keyword that is set and not allowed. */
const misplacedKeyword = (schema: JsonSchema) =>
  Object.entries(goSchema(schema)).find(
    ([keyword, value]) =>
      value !== null &&
      value !== '' &&
      value !== false &&
      (keyword === 'Type' ? value !== 'object' : !atRoot.includes(keyword)),
  )?.[0];

const rootKeywords = define<JsonSchema, SchemaOptions>(() => [
  whenParent(
    (_, { hasStatus }) => hasStatus,
    cases(
      misplacedKeyword,
      { '': [], Type: { type: invalid(`only "object" is allowed as the type ${WITH_STATUS}`) } },
      invalid(`only [${atRoot.join(' ')}] fields are allowed ${WITH_STATUS}`, goSchema),
    ),
  ),
  { nullable: optional(forbidden('nullable cannot be true at the root')) },
]);

/**
 * Validates the keywords of all subschemas. Also returns the subschemas with CEL rules and no errors in or below them.
 */
function* keywordPass(root: Site, { waived }: SchemaOptions): Steps<{ errors: FieldError[]; compilable: Site[] }> {
  const errors: FieldError[] = [];
  const compilable: Site[] = [];
  const apply = (rule: Rule<JsonSchema, KeywordScope>, site: Site) => {
    for (const error of validate(rule, site.schema, { site, waived }, site.path)) errors.push(error);
  };
  function* visit(site: Site): Steps<void> {
    if (isFull(errors)) return;
    yield;
    const before = errors.length;
    apply(openApiKeywords, site);
    for (const child of childSites(site)) yield* visit(child);
    apply(extensionKeywords, site);
    if (errors.length === before && site.schema['x-kubernetes-validations']?.length) compilable.push(site);
  }
  yield* visit(root);
  return { errors, compilable };
}

export function* schemaProblems(schema: JsonSchema, path: Path, options: SchemaOptions): Steps<FieldError[]> {
  const unsupported = options.structural ? unsupportedKeyword(schema) : undefined;
  yield;
  const root = options.structural && !unsupported ? structuralOf(schema) : undefined;
  yield;
  const shape = root ? yield* structuralProblems(schema, path) : [];
  const structure =
    root && shape.length === 0
      ? defaultProblems(root, path, { pruned: options.prunedDefaults, minor: options.minor })
      : shape;
  const { errors, compilable } = yield* keywordPass({ schema, path }, options);
  const cel =
    root && structure.length === 0
      ? yield* celProblems(compilable, root, path, options.limitRuleCost, options.minor)
      : [];
  const all = [...validate(rootKeywords, schema, options, path), ...structure, ...errors, ...cel];
  return all.length === 0 && unsupported ? [fieldErrors.invalid(path, '', unsupported)] : all;
}
