import { errors } from '../../../kube/api/machinery/errors.ts';
import { FieldSelector, parseFieldSelector, selectAllFields } from '../../../kube/api/machinery/fields.ts';
import { parseLabelSelector, SelectorError, selectEverything } from '../../../kube/api/machinery/labels.ts';
import { groupResourceName, type KubeObject } from '../../../kube/api/machinery/resource.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { ListParameters, ServedResource, Stored } from '../interfaces/core.ts';
import type { Entry } from './entry.ts';
import type { ExactValue } from './selector-index.ts';
import { parseShards, type Sharded } from './shards.ts';

const NAME = 'metadata.name';
const NAMESPACE = 'metadata.namespace';

/** The compiled selectors of a list or watch. */
export interface Selection {
  /** True if there is no selector. */
  readonly all: boolean;
  /** A field with an equality requirement, by which watchers are indexed. */
  readonly exact: { readonly field: string; readonly value: string } | undefined;
  /** The name and namespace, if the selectors require exact values. */
  readonly name: string | undefined;
  readonly namespace: string | undefined;
  /** The equality requirements that an index can answer. */
  readonly indexable: readonly ExactValue[];
  matches(entry: Selectable): boolean;
}

export type Selectable = Pick<Entry, 'key' | 'labels' | 'fields'> & { readonly object: Sharded };

const everything: Selection = {
  all: true,
  exact: undefined,
  name: undefined,
  namespace: undefined,
  indexable: [],
  matches: () => true,
};

/**
 * Compiles a request's selectors. `name` comes from the path, or is "". Throws BadRequest with Kubernetes' messages.
 */
export function compileSelection(
  resource: ServedResource,
  namespace: string,
  name: string,
  parameters: ListParameters,
): Selection {
  const selection = byLabelsAndFields(resource, namespace, name, parameters);
  if (!parameters.shardSelector) return selection;
  const shards = parseShards(parameters.shardSelector);
  return { ...selection, all: false, matches: (entry) => selection.matches(entry) && shards.matches(entry.object) };
}

function byLabelsAndFields(
  resource: ServedResource,
  namespace: string,
  name: string,
  parameters: ListParameters,
): Selection {
  if (!parameters.labelSelector && !parameters.fieldSelector && name === '') return everything;
  const { labels, fields } = readSelectors(parameters);
  checkFields(resource, fields);
  const onlyName = name || fields.exact(NAME);
  const onlyNamespace = namespace === '' ? fields.exact(NAMESPACE) : undefined;
  if (labels.everything && fields.everything && onlyName === undefined) return everything;
  const select = resource.strategy.selectableFields;
  const own = fields.requirements.find(({ field, operator }) => operator === '=' && field !== NAMESPACE);
  const exact = onlyName !== undefined ? { field: NAME, value: onlyName } : own;
  const ofLabels = labels.requirements.flatMap(({ key: label }) => {
    const value = labels.exact(label);
    return value === undefined ? [] : [{ label, value }];
  });
  const keyEnd = `/${onlyName}`;
  const others = fields.requirements.length > 0;
  return {
    all: false,
    exact: exact && { field: exact.field, value: exact.value },
    name: onlyName,
    namespace: onlyNamespace || undefined,
    indexable: onlyName !== undefined ? [] : own ? [{ field: own.field, value: own.value }, ...ofLabels] : ofLabels,
    matches: (entry) =>
      (onlyName === undefined || entry.key.endsWith(keyEnd)) &&
      labels.matches(labels.everything ? undefined : entry.labels) &&
      (!others || fieldsMatch(resource, fields, entry, select)),
  };
}

/** Throws BadRequest for invalid syntax. Does not check that the fields are supported. */
export const readSelectors = ({ labelSelector = '', fieldSelector = '' }: ListParameters) => ({
  labels: read(labelSelector, selectEverything, parseLabelSelector),
  fields: read(fieldSelector, selectAllFields, parseFieldSelector),
});

/** Each is tested against every listed object, and against every change while a watch lasts. */
const MAX_REQUIREMENTS = 256;

function read<T extends { readonly requirements: readonly unknown[] }>(
  text: string,
  none: T,
  parse: (text: string) => T,
): T {
  if (text === '') return none;
  try {
    const selector = parse(text);
    if (selector.requirements.length <= MAX_REQUIREMENTS) return selector;
    throw new SelectorError(
      `the selector has more than ${MAX_REQUIREMENTS} requirements; join those of one key with "in" or "notin"`,
    );
  } catch (error) {
    if (error instanceof SelectorError) throw errors.badRequest(error.message);
    throw error;
  }
}

function fieldsMatch(
  resource: ServedResource,
  selector: FieldSelector,
  entry: Selectable,
  select: ((object: KubeObject) => Readonly<Record<string, string>>) | undefined,
): boolean {
  for (const { field, operator, value } of selector.requirements) {
    let actual: string;
    if (field === NAME || field === NAMESPACE) {
      const path = entry.key.slice(resource.prefix.length);
      const slash = path.indexOf('/');
      actual = field === NAME ? path.slice(slash + 1) : path.slice(0, Math.max(slash, 0));
    } else actual = (select && entry.fields(select)[field]) ?? '';
    if ((actual === value) !== (operator === '=')) return false;
  }
  return true;
}

/** Each resource's selectable fields, found by calling its strategy with an empty object. */
const selectable = new WeakMap<ServedResource, ReadonlySet<string>>();

function fieldNames(resource: ServedResource): ReadonlySet<string> {
  let names = selectable.get(resource);
  if (!names) {
    // Safe cast: `selectableFields` tolerates missing fields.
    const blank = {
      kind: resource.data.kind,
      apiVersion: '',
      metadata: {},
      spec: {},
      status: {},
    } as unknown as KubeObject;
    const found = new Set(
      resource.custom?.selectable ?? Object.keys(resource.strategy.selectableFields?.(blank) ?? {}),
    );
    found.add(NAME);
    // Cluster-scoped kinds with their own field list do not support metadata.namespace.
    if (resource.data.namespaced || !(usesShortFieldError(resource) || resource.data.kind === 'ResourceSlice'))
      found.add(NAMESPACE);
    // Kubernetes has this field internally, but does not accept it in selectors.
    found.delete('name');
    names = found;
    selectable.set(resource, names);
  }
  return names;
}

function checkFields(resource: ServedResource, fields: FieldSelector): void {
  for (const { field } of fields.requirements) {
    if (fieldNames(resource).has(field)) continue;
    throw errors.badRequest(unknownField(resource, field));
  }
}

/** Kinds with their own error message for unsupported fields. */
const plainWords = new Set([
  ...['pods', 'nodes', 'replicationcontrollers', 'events', 'namespaces', 'secrets', 'services'],
  'events.events.k8s.io',
  'certificatesigningrequests.certificates.k8s.io',
]);

const usesShortFieldError = ({ group, data, custom }: ServedResource): boolean =>
  custom !== undefined || plainWords.has(groupResourceName({ group, resource: data.resource }));

function unknownField(resource: ServedResource, field: string): string {
  const { data, group } = resource;
  if (usesShortFieldError(resource)) return `field label not supported: ${field}`;
  if (group === 'batch' && data.resource === 'jobs') return `field label ${quote(field)} not supported for Job`;
  if (data.kind === 'ResourceSlice' && group === 'resource.k8s.io') {
    return `field label not supported for ${group}/${resource.version}, Kind=${data.kind}: ${field}`;
  }
  return `${quote(field)} is not a known field selector: only "metadata.name", "metadata.namespace"`;
}

/** Selectors split into name and namespace requirements, and the rest, which must be matched after conversion. */
export interface SplitSelection {
  readonly byName: { readonly labelSelector: undefined; readonly fieldSelector: string | undefined };
  /** Undefined if everything matches. */
  readonly select: ((shown: Stored) => boolean) | undefined;
}

/** For resources that are stored in another version. Throws BadRequest like `compileSelection`. */
export function splitSelection(resource: ServedResource, parameters: ListParameters): SplitSelection {
  const selection = compileSelection(resource, '', '', parameters);
  const { fieldSelector } = parameters;
  const names = readSelectors({ fieldSelector }).fields.requirements.filter(
    ({ field }) => field === NAME || field === NAMESPACE,
  );
  const byName = {
    labelSelector: undefined,
    fieldSelector: names.length > 0 ? String(new FieldSelector(names)) : undefined,
  };
  if (selection.all) return { byName, select: undefined };
  const select = ({ key, object }: Stored): boolean =>
    selection.matches({ key, object, labels: object.metadata.labels ?? {}, fields: (fieldsOf) => fieldsOf(object) });
  return { byName, select };
}
