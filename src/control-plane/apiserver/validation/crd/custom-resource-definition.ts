/**
 * https://kubernetes.io/docs/reference/kubernetes-api/extend-resources/custom-resource-definition-v1/
 *
 * A section that is the same in all versions is validated once, and Kubernetes reports its errors at the paths of
 * v1beta1: `spec.validation`, `spec.subresources` and so on.
 */

import type {
  CustomResourceDefinition,
  CustomResourceDefinitionSpec,
  CustomResourceDefinitionVersion,
  SelectableField,
} from '../../../../kube/api/apiextensions/v1.gen.ts';
import { type Structural, structuralOf } from '../../../../kube/api/crd/structural.ts';
import { dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import {
  emptyString,
  immutable,
  invalid,
  invalidIf,
  maxItems,
  missing,
  missingIf,
  oneOf,
  required,
  satisfies,
} from '../../../../kube/api/validation/constraints.ts';
import { joined, matches } from '../../../../kube/api/validation/formats.ts';
import {
  at,
  cases,
  custom,
  define,
  derived,
  each,
  firstError,
  isEmpty,
  type Nested,
  optional,
  orElse,
  type Rule,
  rules,
  type Update,
  validateInSteps,
  validator,
  type Write,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { asJson, type FieldError, Path } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import { hasName, lookupBy, memoized } from '../../../../lib/collections/lookup.ts';
import { baselineMinor, type Minor } from '../../../../lib/kubernetes-version.ts';
import { goVersion } from '../../custom/schema/go-schema.ts';
import { unsupportedKeyword } from '../../custom/schema/structural-problems.ts';
import { APPROVAL, approvalOf } from './crd-approval.ts';
import {
  type Exemptions,
  exemptionsOf,
  hasDefaults,
  isEstablished,
  schemaOf,
} from './custom-resource-definition-exemptions.ts';
import {
  conversion,
  crdName,
  crdNames,
  fewSelectableFields,
  printerColumn,
  selectableField,
  subresources,
} from './custom-resource-definition-parts.ts';
import { schemaProblems } from './custom-resource-definition-schema.ts';

type Definition = CustomResourceDefinition;
type Version = CustomResourceDefinitionVersion;

const sections = ['schema', 'subresources', 'additionalPrinterColumns', 'selectableFields'] as const;
type Section = (typeof sections)[number];

interface Scope extends Write<Definition>, Exemptions {
  readonly versions: readonly Version[];
  readonly shared: readonly Section[];
}

function scopeOf(spec: CustomResourceDefinitionSpec, _: unknown, write: Write<Definition>): Scope {
  const versions = spec.versions ?? [];
  const shared = sections.filter((section) =>
    versions.every((version) => deepEqual(version[section], versions[0]?.[section])),
  );
  return { ...write, ...exemptionsOf(write), versions, shared };
}

function without(version: Version, omitted: readonly Section[]): Version {
  const copy = { ...version };
  for (const section of omitted) delete copy[section];
  return copy;
}

const versionNamed = lookupBy<Version>(({ name }) => name);
const anyHasStatus = memoized((versions: readonly Version[]) => versions.some((one) => one.subresources?.status));
const byName = memoized(({ versions }: Scope) => Map.groupBy(versions, ({ name }) => name));

function isStored(version: Version, section: Section, { old }: Scope): boolean {
  const stored = versionNamed(old?.spec.versions, version.name);
  return stored !== undefined && deepEqual(stored[section], version[section]);
}

/** Rules for the per-version sections that are not shared by all versions. */
function sectionRules(schemaField: string, noSchema: string): Rule<Version, Scope> {
  const schema = custom<Version, Scope>((version, _, scope, cursor) => {
    const given = schemaOf(version);
    if (!given) return;
    const users = scope.shared.includes('schema') ? scope.versions : (byName(scope).get(version.name) ?? []);
    const problems = schemaProblems(given, cursor.path.child(schemaField, 'openAPIV3Schema'), {
      hasStatus: anyHasStatus(users),
      structural: !scope.structural,
      prunedDefaults: !scope.prunedDefaults,
      limitRuleCost: !isStored(version, 'schema', scope),
      waived: scope.waived,
      minor: scope.minor ?? baselineMinor,
    });
    cursor.defer(problems);
  });
  const inSchema = (
    part: Nested<readonly SelectableField[], Structural, Version>,
  ): Rule<readonly SelectableField[], unknown, Version> =>
    withContext((_: unknown, version: Version) => structuralOf(schemaOf(version) ?? {}), part);
  return rules(schema, {
    subresources,
    additionalPrinterColumns: each(printerColumn),
    selectableFields: optional(
      firstError(
        invalidIf((_, version) => !schemaOf(version), noSchema, emptyString),
        at(
          '../schema.openAPIV3Schema',
          satisfies((_, version) => unsupportedKeyword(schemaOf(version) ?? {}), emptyString),
        ),
        [
          inSchema(each(selectableField)),
          when((_, version, scope) => !isStored(version, 'selectableFields', scope), inSchema(fewSelectableFields)),
        ],
      ),
    ),
  });
}

const unprintable = /(?! )[\p{C}\p{Z}]/u;

const deprecationWarning = define<string, unknown, Version>(() =>
  whenParent(
    ({ deprecated }) => deprecated,
    [
      invalidIf((text) => Buffer.byteLength(text) > 256, 'must be <= 256 characters long', asJson),
      invalidIf(isEmpty, 'must not be an empty string', asJson),
      invalidIf(
        (text) => unprintable.test(text),
        (text) =>
          `must only contain printable UTF-8 characters; non-printable character found at index ${Buffer.byteLength(text.slice(0, text.search(unprintable)))}`,
        asJson,
      ),
    ],
    invalid('can only be set for deprecated versions', asJson),
  ),
);

const goVersions = (_: unknown, spec: CustomResourceDefinitionSpec, { shared }: Scope) =>
  spec.versions?.map((version) => goVersion(without(version, shared))) ?? null;

const versionList = define<readonly Version[], Scope, CustomResourceDefinitionSpec>(() =>
  orElse(
    [],
    each(
      { name: crdName, deprecationWarning },
      derived(
        (version, _, { shared }) => without(version, shared),
        sectionRules('schema', 'may only be set when `version.schema.openAPIV3Schema` is not included'),
      ),
    ),
    invalidIf(
      (all) => new Set(all.map(({ name }) => name)).size < all.length,
      'must contain unique version names',
      goVersions,
    ),
    invalidIf(
      (all) => all.filter(({ storage }) => storage).length !== 1,
      'must have exactly one version marked as storage version',
      goVersions,
    ),
  ),
);

const hasSchema = define<Version, Scope, CustomResourceDefinitionSpec>(() =>
  at(
    'schema.openAPIV3Schema',
    missingIf(
      (version, spec, exempt) =>
        !schemaOf(version) && (!exempt.schema || (version.served && !spec.preserveUnknownFields)),
      (_version, _, exempt) => (exempt.schema ? 'because otherwise all fields are pruned' : ''),
    ),
  ),
);

const spec = define<CustomResourceDefinitionSpec, Scope>(() => [
  {
    group: required(
      firstError(joined(dns1123SubdomainProblems), matches(/\./, 'should be a domain with at least one dot')),
    ),
    scope: required(oneOf('Cluster', 'Namespaced')),
    versions: each(hasSchema),
    preserveUnknownFields: invalidIf(
      (preserves, _, { object }) => preserves && hasDefaults(object),
      'must be false in order to use defaults in the schema',
    ),
  },
  {
    versions: [
      versionList,
      at(
        '../version',
        derived(([first]) => first?.name, optional(crdName)),
      ),
    ],
  },
  { names: [{ plural: required(), singular: required(), kind: required(), listKind: required() }, crdNames] },
  derived(
    (_spec, _, { versions: [first], shared }) =>
      first &&
      without(
        first,
        sections.filter((section) => !shared.includes(section)),
      ),
    sectionRules('validation', 'may only be set when validations.schema is included'),
  ),
  {
    conversion: [
      whenParent(({ preserveUnknownFields }) => preserveUnknownFields, {
        strategy: invalidIf((strategy) => strategy !== 'None', 'must be None if spec.preserveUnknownFields is true'),
      }),
      conversion,
    ],
  },
]);

const storedVersions = define<readonly string[], Write<Definition>, Definition['status']>(() =>
  orElse(
    [],
    firstError(
      invalidIf(isEmpty, 'must have at least one stored version', (_, status) => status.storedVersions ?? null),
      [
        satisfies((stored, _, { object }) => {
          // Each stored version matches only the first entry of spec.versions with its name.
          const left = new Set(stored);
          return object.spec.versions?.flatMap(({ name, storage }) =>
            !left.delete(name) && storage ? `must have the storage version ${name}` : [],
          );
        }),
        each(
          invalidIf(
            (name, _, { object }) => !hasName(object.spec.versions, name),
            (name) =>
              `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`,
          ),
        ),
      ],
    ),
  ),
);

/** An update is rejected only if it changes the state of the approval. */
const approval = define<Definition, Write<Definition>>(() =>
  at(
    Path.of('metadata', 'annotations').key(APPROVAL),
    derived(
      approvalOf,
      cases(
        ({ reason }, definition, { old }) =>
          old && approvalOf({ ...old, spec: definition.spec })?.reason === reason ? undefined : reason,
        {
          MissingAnnotation: missing(({ message = '' }) => message),
          InvalidAnnotation: invalid(
            ({ message = '' }) => message,
            (_, { metadata }) => metadata.annotations?.[APPROVAL],
          ),
        },
      ),
    ),
  ),
);

/** Each version is a served resource and an APIService. Real CRDs have fewer than twenty. */
const MAX_VERSIONS = 128;

const ownSpec = define<Definition, Write<Definition>>(() => ({
  spec: firstError(
    { versions: when(({ length }, _, { old }) => length > (old?.spec.versions?.length ?? 0), maxItems(MAX_VERSIONS)) },
    withContext(scopeOf, spec),
  ),
}));

const statusAndPolicy = define<Definition, Write<Definition>>(() => [
  { status: { acceptedNames: crdNames, storedVersions } },
  approval,
  {
    spec: {
      preserveUnknownFields: invalidIf(
        (preserves, _, { old }) => preserves && !old?.spec.preserveUnknownFields,
        'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead',
      ),
    },
  },
]);

const name = define<string, Write<Definition>>(() =>
  invalidIf(
    (given, _, { object }) => given && given !== `${object.spec.names.plural}.${object.spec.group}`,
    'must be spec.names.plural+"."+spec.group',
  ),
);

const created = define<Definition, Write<Definition>, undefined>(() => [
  { metadata: { generateName: name, name } },
  ownSpec,
  statusAndPolicy,
]);

const updated = define<Definition, Update<Definition>, undefined>(() => [
  ownSpec,
  {
    spec: [
      whenParent((_, { old }) => isEstablished(old), {
        scope: immutable(({ old }) => old.spec.scope),
        names: { kind: immutable(({ old }) => old.spec.names.kind) },
      }),
      {
        group: immutable(({ old }) => old.spec.group),
        names: { plural: immutable(({ old }) => old.spec.names.plural) },
      },
    ],
  },
  statusAndPolicy,
]);

/** Real schemas have tens of thousands of nodes, so validation yields to the event loop. */
export function* validateDefinitionInSteps(object: Definition, old?: Definition, minor?: Minor): Steps<FieldError[]> {
  if (!old) return yield* validateInSteps(created, object, { object, old, minor });
  const write = { object, old, minor };
  // This walks the stored schemas, so it gets a step of its own.
  exemptionsOf(write);
  yield;
  return yield* validateInSteps(updated, object, write);
}

export const validateCustomResourceDefinitionStatus = validator<Definition>(() => ({
  status: { acceptedNames: crdNames },
}));
