import { errors } from '../../../../kube/api/machinery/errors.ts';
import { apiVersionOf, parseApiVersion } from '../../../../kube/api/machinery/resource.ts';
import type { Status } from '../../../../kube/api/meta/v1.gen.ts';
import { model, modelOf } from '../../../../kube/api/model.ts';
import type { ObjectSchema } from '../../../../kube/schema/model.ts';
import {
  decodeProtoMessage,
  encoded,
  encodeProtoEnvelope,
  encodeProtoMessage,
  openProto,
  writeProtoEnvelope,
  writeProtoMessage,
} from '../../../../kube/schema/protobuf/protobuf.ts';
import type { Model } from '../../../../kube/schema/resolve.ts';
import { timeSlices } from '../../../../lib/async/time-slices.ts';
import { Entry } from '../../cache/entry.ts';
import { storedForm } from '../../conversion/versions.ts';
import type { ServedResource, Stored, StoredList, WatchEventType } from '../../interfaces/core.ts';
import { shownMetadata } from './encode.ts';
import { mediaTypes, type Representation } from './negotiate.ts';

const LARGE_MESSAGE_BYTES = 32 * 1024;

interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
}

function schemaOf(resource: ServedResource, { apiVersion, kind }: Kind): ObjectSchema {
  if (kind === resource.data.kind && apiVersion === apiVersionOf(resource)) return resource.schema;
  const schema = schemaOfKind(modelOf(resource.schema.minor), apiVersion, kind);
  if (!schema?.proto) throw errors.notAcceptable(mediaTypes);
  return schema;
}

function schemaOfKind(types: Model, apiVersion: string, kind: string): ObjectSchema | undefined {
  const gv = parseApiVersion(apiVersion);
  return gv && types.kind(gv.group, gv.version, kind);
}

function metadataMessage(resource: ServedResource, stored: Stored): Buffer {
  const origin = storedForm(stored);
  const metadata = shownMetadata(resource, origin) ?? origin.object.metadata;
  return encodeProtoMessage(model.type('meta/v1.PartialObjectMetadata'), { metadata });
}

/**
 * Encodes the object, or a subresource's response such as a Scale or Status. An entry keeps the result. A packed one does
 * so only if it is large or `listed`, since other clients then tend to ask for it at the same time.
 */
function envelope(resource: ServedResource, stored: Stored, listed: boolean): Buffer {
  const kept = stored instanceof Entry && stored.protobuf;
  if (kept) return kept;
  const { object } = stored;
  let size = 0;
  const bytes = encoded((writer) =>
    writeProtoEnvelope(object, writer, () => {
      writeProtoMessage(schemaOf(resource, object), object, writer);
      size = writer.length - AFTER_RAW.length;
    }),
  );
  if (stored instanceof Entry && (listed || !stored.isPacked || size >= LARGE_MESSAGE_BYTES))
    stored.keepProtobuf(bytes, size);
  return bytes;
}

export function encodeObject(resource: ServedResource, stored: Stored, rep: Representation, listed = false): Buffer {
  if (rep.as === '') return envelope(resource, stored, listed);
  const gvk = { apiVersion: `meta.k8s.io/${rep.metaVersion}`, kind: 'PartialObjectMetadata' };
  return encodeProtoEnvelope(gvk, metadataMessage(resource, stored));
}

const LIST_META = 1;
const LIST_ITEMS = 2;

/**
 * A list starts with its total length, so all items are measured first, in time slices. The list holds no encodings, to
 * bound its memory: an item whose entry has not kept one is encoded again when its turn comes.
 */
export async function protobufListParts(list: StoredList, rep: Representation): Promise<Generator<Uint8Array, void>> {
  const isWhole = rep.as === '';
  const itemOf = isWhole ? wholeItem : metadataItem;
  let length = 0;
  const slice = timeSlices.request.begin();
  for (const stored of list.items) {
    const known = isWhole && stored instanceof Entry ? stored.protobufSize : 0;
    if (known === 0 && slice.over) await slice.next();
    length += known > 0 ? fieldBytes(known) : itemOf(list.resource, stored).length;
  }
  const partial = { apiVersion: `meta.k8s.io/${rep.metaVersion}`, kind: 'PartialObjectMetadataList' };
  return listParts(listEnds(list, length, isWhole ? undefined : partial), list, itemOf);
}

/** An element of a list's `items`, with its tag and length. */
type ItemOf = (resource: ServedResource, stored: Stored) => Uint8Array;

const asItem = (message: Buffer): Buffer => Buffer.concat([field(LIST_ITEMS, message.length), message]);

const metadataItem: ItemOf = (resource, stored) => asItem(metadataMessage(resource, stored));

/** An envelope's `raw` has the same tag as a list's `items`, so that field is the item. */
const wholeItem: ItemOf = (resource, stored) => {
  const bytes = envelope(resource, stored, true);
  if (!(stored instanceof Entry)) return asItem(openProto(bytes).raw);
  const end = bytes.length - AFTER_RAW.length;
  return bytes.subarray(end - fieldBytes(stored.protobufSize), end);
};

function* listParts(
  [head, tail]: readonly [Buffer, Buffer],
  { resource, items }: StoredList,
  itemOf: ItemOf,
): Generator<Uint8Array, void> {
  yield head;
  for (const stored of items) yield itemOf(resource, stored);
  yield tail;
}

/** The bytes before and after a list's items, which take `itemBytes`. */
function listEnds(
  { resource, resourceVersion, remainingItemCount, continue: next, shardInfo }: StoredList,
  itemBytes: number,
  gvk: Kind = { apiVersion: apiVersionOf(resource), kind: `${resource.data.kind}List` },
): readonly [head: Buffer, tail: Buffer] {
  const meta = encodeProtoMessage(model.type('meta/v1.ListMeta'), {
    resourceVersion,
    continue: next ?? '',
    ...(next && remainingItemCount !== undefined && { remainingItemCount }),
    ...(shardInfo && { shardInfo }),
  });
  const metaField = field(LIST_META, meta.length);
  // Reuse the start of an empty envelope, up to the length field.
  const empty = encodeProtoEnvelope(gvk, Buffer.alloc(0));
  const start = empty.subarray(0, empty.length - AFTER_RAW.length - field(ENVELOPE_RAW, 0).length);
  const length = field(ENVELOPE_RAW, metaField.length + meta.length + itemBytes);
  return [Buffer.concat([start, length, metaField, meta]), AFTER_RAW];
}

const ENVELOPE_RAW = 2;
/** The envelope's empty contentEncoding and contentType fields. */
const AFTER_RAW = Buffer.from([0x1a, 0, 0x22, 0]);

/** Encodes a watch event. `listed` marks an initial event, which every new watch requests again. */
export const protobufFrame = (
  resource: ServedResource,
  rep: Representation,
  type: WatchEventType,
  stored: Stored,
  listed: boolean,
): Buffer => frame(type, encodeObject(resource, stored, rep, listed));

export const protobufError = (status: Status): Buffer => frame('ERROR', encodeStatus(status));

export function encodeStatus(status: Status): Buffer {
  const schema = model.type('meta/v1.Status');
  return encodeProtoEnvelope({ apiVersion: 'v1', kind: 'Status' }, encodeProtoMessage(schema, status));
}

const EVENT_TYPE = 1;
const EVENT_OBJECT = 2;
const RAW_BYTES = 1;

const LENGTH_PREFIX = Buffer.alloc(4);

/** A length-prefixed WatchEvent, whose object has its own envelope. */
function frame(type: string, object: Buffer): Buffer {
  return encoded((writer) => {
    writer.bytes(RAW_BYTES, object);
    writer.message(EVENT_OBJECT, 0);
    writer.string(EVENT_TYPE, type);
    LENGTH_PREFIX.writeUInt32BE(writer.length);
    writer.raw(LENGTH_PREFIX);
  });
}

/** The header of a length-delimited field. */
function field(tag: number, length: number): Buffer {
  const bytes = [(tag << 3) | 2];
  let rest = length;
  while (rest >= 0x80) {
    bytes.push((rest & 0x7f) | 0x80);
    rest >>>= 7;
  }
  bytes.push(rest);
  return Buffer.from(bytes);
}

/** The size of a length-delimited field with its header. A byte of the length holds seven bits. */
const fieldBytes = (length: number): number => 1 + Math.ceil((32 - Math.clz32(length | 1)) / 7) + length;

/** Decodes a protobuf body to JSON, by the kind in its envelope. Throws ProtobufError. */
export function decodeProtobuf(bytes: Buffer, limited = true, types = model): object {
  const { apiVersion, kind, raw } = openProto(bytes);
  const schema = schemaOfKind(types, apiVersion, kind);
  if (!schema) throw errors.badRequest(`no kind "${kind}" is registered for version "${apiVersion}"`);
  return Object.assign(decodeProtoMessage(schema, raw, limited), { kind, apiVersion });
}
