import { apiVersionOf, type KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { model } from '../../../../kube/api/model.ts';
import { storedForm as typedForm } from '../../../../kube/schema/decode/stored-form.ts';
import { parseExactJson } from '../../../../kube/schema/json/json.ts';
import { parseJsonInSteps } from '../../../../kube/schema/json/json-pieces.ts';
import { Entry } from '../../cache/entry.ts';
import { metadataOffset } from '../../cache/json-bytes.ts';
import { metadataJson } from '../../cache/stored-text.ts';
import { storedForm } from '../../conversion/versions.ts';
import type { ServedResource, Stored, StoredList } from '../../interfaces/core.ts';
import { type Part, withPauses } from '../transport/chunks.ts';
import { indentJson } from './indent-json.ts';
import type { Representation } from './negotiate.ts';
import { yamlParts, yamlText } from './yaml-text.ts';

/**
 * Builds responses from the bytes serialized at write time. Objects are parsed only for YAML and pretty printing, which
 * are for interactive use.
 */

export const NEWLINE = Buffer.from('\n');
const COMMA = Buffer.from(',');
const COMMA_OPEN = Buffer.from(',{');
const LIST_END = Buffer.from(']}\n');

/** As in Kubernetes, list items of built-in kinds omit apiVersion and kind; custom resources do not. */
export const isCustom = (resource: ServedResource): boolean => resource.custom !== undefined;

export const listKindOf = ({ data }: ServedResource): string => data.listKind ?? `${data.kind}List`;

/**
 * The metadata for a metadata-only response, if it differs from the stored bytes: without annotations that represent
 * fields, and in ObjectMeta's field order for custom resources.
 */
export function shownMetadata(
  { strategy, custom }: ServedResource,
  stored: Stored,
): KubeObject['metadata'] | undefined {
  if (custom) return typedForm(model.type('meta/v1.ObjectMeta'), stored.object.metadata);
  const hidden = strategy.hiddenAnnotations;
  if (!hidden) return undefined;
  const { metadata } = stored.object;
  const given = Object.entries(metadata.annotations ?? {});
  const left = given.filter(([name]) => !hidden.includes(name));
  if (left.length === given.length) return undefined;
  return { ...metadata, annotations: left.length > 0 ? Object.fromEntries(left) : undefined };
}

/** `{"kind":"PartialObjectMetadata",...}` of an object, spliced from its bytes. */
export function partialMetadata(resource: ServedResource, stored: Stored, version: string): readonly Part[] {
  const origin = storedForm(stored);
  const shown = shownMetadata(resource, origin);
  const metadata =
    !shown && origin instanceof Entry ? origin.metadataJson : metadataJson(shown ?? origin.object.metadata);
  return [`{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/${version}","metadata":`, metadata, '}'];
}

/** A list item's bytes after its `{`, without kind and apiVersion. */
export const itemJson = (json: Buffer): Buffer => json.subarray(metadataOffset(json));

/** A list of whole objects as views of their bytes, with separators. */
export function listBody(list: StoredList): readonly Uint8Array[] {
  const { resource, items } = list;
  let parts = itemPartsOf.get(items);
  if (!parts) {
    parts = isCustom(resource) ? itemParts(items, COMMA, (json) => json) : itemParts(items, COMMA_OPEN, itemJson);
    itemPartsOf.set(items, parts);
  }
  const [head, tail] = listEnds(list);
  return [head, ...parts, tail];
}

/** The bytes before a list's first item and after its last. */
function listEnds(list: StoredList): readonly [head: Buffer, tail: Buffer] {
  const { resource, items } = list;
  const [kind, apiVersion, meta] = [listKindOf(resource), apiVersionOf(resource), listMeta(list, true)];
  if (isCustom(resource)) {
    const tail = `],"kind":"${kind}","metadata":${meta}}\n`;
    return [Buffer.from(`{"apiVersion":"${apiVersion}","items":[`), Buffer.from(tail)];
  }
  const head = `{"kind":"${kind}","apiVersion":"${apiVersion}","metadata":${meta},"items":[`;
  return [Buffer.from(items.length === 0 ? head : `${head}{`), LIST_END];
}

/** Concurrent lists share their parts, since the watch cache reuses its array of items while nothing changes. */
const itemPartsOf = new WeakMap<readonly Stored[], Uint8Array[]>();

function itemParts(items: readonly Stored[], separator: Buffer, part: (json: Buffer) => Buffer): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (const { json } of items) {
    if (parts.length > 0) parts.push(separator);
    parts.push(part(json));
  }
  return parts;
}

/** ListMeta as JSON. */
export function listMeta(list: StoredList, whole = false): string {
  const { resource, resourceVersion, continue: next, remainingItemCount, shardInfo } = list;
  // Computed lists have no resourceVersion.
  if (resourceVersion === '') return '{}';
  const remaining = next && remainingItemCount !== undefined ? { remainingItemCount } : undefined;
  // Kubernetes has no Go type for custom resource lists, so fields are sorted and none is omitted.
  if (whole && isCustom(resource))
    return JSON.stringify({ continue: next ?? '', ...remaining, resourceVersion, shardInfo });
  return JSON.stringify({ resourceVersion, ...(next && { continue: next }), ...remaining, shardInfo });
}

/** Converts JSON to YAML or indents it, if requested. As in Go, only compact JSON ends in a newline. */
export function render(json: Buffer, rep: Representation): Buffer {
  if (rep.mediaType === 'application/yaml') return Buffer.from(yamlText(parseExactJson(json.toString())));
  return rep.pretty ? Buffer.from(JSON.stringify(parseExactJson(json.toString()), null, 2)) : json;
}

export const isRendered = (rep: Representation): boolean => rep.pretty || rep.mediaType === 'application/yaml';

/** Like `render`, in parts. */
export function* renderedParts(json: Buffer, rep: Representation): Iterable<Part> {
  if (rep.mediaType !== 'application/yaml') return yield* indentJson(json.toString());
  yield* yamlParts(yield* withPauses(parseJsonInSteps(json.toString())));
}
