/** Decodes CRI messages, including the fields that Skiff's subset of the protocol lacks. */

import protobuf from 'protobufjs';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { criProto } from '../../src/node/container-runtime/cri/schema.ts';

const { root } = protobuf.parse(`syntax = "proto3"; ${criProto}`);
const service = root.resolveAll().lookupService('RuntimeService');

/** gRPC puts a flag and the length before each message. */
const FRAME_HEADER_BYTES = 5;
const LENGTH_DELIMITED = 2;

/** Unknown fields are under `unknown`, by their paths, which end in the field's number. */
export function decodeMessage(method: string, part: 'requestType' | 'responseType', frame: Buffer): JsonObject {
  const type = root.lookupType(service.methods[method]?.[part] ?? 'Empty');
  const bytes = frame.subarray(FRAME_HEADER_BYTES);
  const known = type.toObject(type.decode(bytes), { longs: String, enums: String, bytes: String, defaults: true });
  return { ...known, unknown: Object.fromEntries(unknownFields(type, bytes, '')) };
}

function* unknownFields(type: protobuf.Type, bytes: Uint8Array, path: string): Generator<[string, string]> {
  const reader = protobuf.Reader.create(bytes);
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    const field = type.fieldsById[tag >>> 3];
    const value = (tag & 7) === LENGTH_DELIMITED ? reader.bytes() : reader.int64().toString();
    if (!field)
      yield [`${path}${tag >>> 3}`, typeof value === 'string' ? value : Buffer.from(value).toString('latin1')];
    else if (field.resolvedType instanceof protobuf.Type && !field.map && typeof value !== 'string')
      yield* unknownFields(field.resolvedType, value, `${path}${field.name}.`);
  }
}
