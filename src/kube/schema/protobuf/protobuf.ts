/**
 * Kubernetes' protobuf encoding over the type model, byte for byte: fields in tag order, non-pointer scalars always
 * present, map entries sorted by key. Values are in the canonical form of `decode`.
 * https://kubernetes.io/docs/reference/using-api/api-concepts/#protobuf-encoding
 */

import { ownBytes } from '../../../lib/own-bytes.ts';
import type { JsonObject } from '../json/json.ts';
import { MAX_VALUES } from '../json/json-limits.ts';
import type { ObjectSchema } from '../model.ts';
import { layoutOf } from './protobuf-layout.ts';
import { readMessage } from './protobuf-read.ts';
import { ProtobufError, ProtoReader, ProtoWriter } from './protobuf-wire.ts';
import { writeMessage } from './protobuf-write.ts';

export { ProtobufError } from './protobuf-wire.ts';

/** The magic prefix of a protobuf body. */
const MAGIC = Buffer.from('k8s\0', 'latin1');

export interface ProtoEnvelope {
  readonly apiVersion: string;
  readonly kind: string;
  /** The object's own message. */
  readonly raw: Buffer;
}

const isProto = (bytes: Buffer): boolean => MAGIC.every((byte, i) => bytes[i] === byte);

interface TypeMeta {
  readonly apiVersion: string;
  readonly kind: string;
}

const SCRATCH_BYTES = 64 * 1024;
let scratch: ProtoWriter | undefined;

/** Runs `write` on a reused writer, and returns a copy of the exact size. */
export function encoded(write: (writer: ProtoWriter) => void): Buffer {
  const writer = scratch ?? new ProtoWriter(SCRATCH_BYTES);
  scratch = undefined;
  write(writer);
  const view = writer.finish();
  const bytes = ownBytes(view);
  writer.reset();
  if (view.buffer.byteLength === SCRATCH_BYTES) scratch = writer;
  return bytes;
}

export function writeProtoMessage(schema: ObjectSchema, object: object, writer: ProtoWriter): void {
  // Objects of a schema are plain JSON objects.
  writeMessage(layoutOf(schema), object as JsonObject, writer, 0);
}

/** Writes the envelope around the message that `write` writes. */
export function writeProtoEnvelope(gvk: TypeMeta, writer: ProtoWriter, write: () => void): void {
  writer.string(4, '');
  writer.string(3, '');
  const messageEnd = writer.length;
  write();
  writer.message(2, messageEnd);
  const typeEnd = writer.length;
  writer.string(2, gvk.kind);
  writer.string(1, gvk.apiVersion);
  writer.message(1, typeEnd);
  writer.raw(MAGIC);
}

/** Encodes the object without the envelope. */
export const encodeProtoMessage = (schema: ObjectSchema, object: object): Buffer =>
  encoded((writer) => writeProtoMessage(schema, object, writer));

/** Wraps a message in the envelope. `message` may be concatenated from parts encoded earlier. */
export const encodeProtoEnvelope = (gvk: TypeMeta, message: Buffer): Buffer =>
  encoded((writer) => writeProtoEnvelope(gvk, writer, () => writer.raw(message)));

/** Decodes the envelope (runtime.Unknown), whose kind selects the schema for `raw`. Throws ProtobufError. */
export function openProto(bytes: Buffer): ProtoEnvelope {
  if (bytes.length === 0) throw new ProtobufError('empty data');
  if (!isProto(bytes))
    throw new ProtobufError('provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]');
  if (bytes.length === MAGIC.length) throw new ProtobufError('empty body');
  const reader = new ProtoReader(bytes.subarray(MAGIC.length));
  let apiVersion = '';
  let kind = '';
  let raw: Buffer | undefined;
  while (reader.next()) {
    const { tag } = reader;
    if (tag === 1) {
      const outer = reader.enter();
      while (reader.next()) {
        if (reader.tag === 1) apiVersion = reader.string();
        else if (reader.tag === 2) kind = reader.string();
        else reader.skip();
      }
      reader.leave(outer);
    } else if (tag === 2) raw = reader.bytes();
    else reader.skip();
  }
  return { apiVersion, kind, raw: raw ?? Buffer.alloc(0) };
}

/** `limited`: throws ExcessError for a message that is far above the limits of an object. */
export function decodeProtoMessage(schema: ObjectSchema, message: Buffer, limited = false): JsonObject {
  return readMessage(layoutOf(schema), new ProtoReader(message, limited ? 2 * MAX_VALUES : undefined), {}, 0);
}
