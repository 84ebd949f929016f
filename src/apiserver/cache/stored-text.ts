import type { ManagedFieldsEntry } from '../../api/meta/v1.gen.ts';
import type { KubeObject } from '../../api/resource.ts';
import { fieldsText } from '../../schema/fields-v1.ts';
import { goJson } from '../../schema/go-text.ts';
import { isJsonObject } from '../../schema/json.ts';

/** JSON as it is stored: without the resourceVersion, which the revision of the write is. */
export const storedText = (object: KubeObject): string => changedSections(object).join('');

/**
 * The stored text, cut where writes tend to leave things alone (a binding changes no owner, a status no spec, a deletion
 * neither): metadata up to the value of managedFields, that value, the rest of the metadata, all members but the last, and
 * the last, which mostly is the status. Sections that the version `before` has too are undefined; the first and the third,
 * where a resourceVersion may go, never are.
 */
export function changedSections(object: KubeObject, before?: KubeObject): (string | undefined)[] {
  const { managedFields } = object.metadata;
  const names = Object.keys(object);
  const metadata = metadataText(object, names[0]);
  const mark = managedFields ? metadata.lastIndexOf(MANAGED_FIELDS) + MANAGED_FIELDS.length : 0;
  const members = membersOf(object, names);
  const old = before ? membersOf(before, Object.keys(before)) : [];
  const last = Math.max(members.length - 1, 0);
  const isKept = (from: number, to: number): boolean => {
    if (!before || old.length !== members.length) return false;
    for (let i = from; i < to; i++) {
      const name = members[i] ?? '';
      if (old[i] !== name || Reflect.get(before, name) !== Reflect.get(object, name)) return false;
    }
    return true;
  };
  return [
    managedFields ? metadata.slice(0, mark - 1) : metadata,
    before && managedFields === before.metadata.managedFields ? undefined : ownersText(managedFields),
    managedFields ? metadata.slice(mark) : '',
    isKept(0, last) ? undefined : `}${membersText(object, members.slice(0, last))}`,
    isKept(last, members.length) ? undefined : `${membersText(object, members.slice(last))}}`,
  ];
}

/** `JSON.stringify(metadata)`, without parsing its FieldsV1 values. */
export function metadataJson(metadata: KubeObject['metadata']): string {
  const { managedFields } = metadata;
  if (!managedFields) return JSON.stringify(metadata);
  const text = JSON.stringify({ ...metadata, managedFields: 0 });
  const mark = text.lastIndexOf(MANAGED_FIELDS) + MANAGED_FIELDS.length;
  return text.slice(0, mark - 1) + ownersText(managedFields) + text.slice(mark);
}

/** `JSON.stringify(object)`, without parsing its FieldsV1 values. */
export function objectJson(object: { readonly metadata?: KubeObject['metadata'] }): string {
  const { metadata } = object;
  if (!metadata?.managedFields) return JSON.stringify(object);
  const members = Object.entries(object)
    .filter(([, value]) => value !== undefined)
    .map(
      ([name, value]) =>
        `${JSON.stringify(name)}:${name === 'metadata' ? metadataJson(metadata) : JSON.stringify(value)}`,
    );
  return `{${members.join()}}`;
}

// Nothing in metadata or in an entry has this form but the field itself: within strings quotes are escaped, and what
// else has names that clients choose has strings for values.
const MANAGED_FIELDS = '"managedFields":0';
const FIELDS = '"fieldsV1":0';

/** Up to the brace that closes the metadata, with a mark for managedFields. */
function metadataText({ kind, apiVersion, metadata: given }: KubeObject, first: string | undefined): string {
  const metadata = { ...given, resourceVersion: undefined, managedFields: given.managedFields && 0 };
  // Custom resources have their fields in the order of the names.
  const opening = first === 'kind' ? { kind, apiVersion, metadata } : { apiVersion, kind, metadata };
  return JSON.stringify(opening).slice(0, -2);
}

/** FieldsV1 values have their text already. */
function ownersText(entries: readonly ManagedFieldsEntry[] | undefined): string {
  if (!entries) return '';
  let text = '';
  for (const entry of entries) {
    if (text !== '') text += ',';
    if (isJsonObject(entry.fieldsV1)) {
      const marked = JSON.stringify({ ...entry, fieldsV1: 0 });
      const at = marked.lastIndexOf(FIELDS) + FIELDS.length;
      text += marked.slice(0, at - 1) + fieldsText(entry.fieldsV1) + marked.slice(at);
    } else text += JSON.stringify(entry);
  }
  return `[${text}]`;
}

const membersOf = (object: KubeObject, names: readonly string[]): string[] =>
  names.filter(
    (name) =>
      name !== 'kind' && name !== 'apiVersion' && name !== 'metadata' && Reflect.get(object, name) !== undefined,
  );

function membersText(object: KubeObject, names: readonly string[]): string {
  // kubectl compares a ControllerRevision's data byte by byte with Go's JSON, which escapes <, > and &.
  const encode: (value: unknown) => string = object.kind === 'ControllerRevision' ? goJson : JSON.stringify;
  let text = '';
  for (const name of names) text += `,${JSON.stringify(name)}:${encode(Reflect.get(object, name))}`;
  return text;
}
