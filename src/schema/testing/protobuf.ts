import type { JsonObject } from '../json.ts';
import type { ObjectSchema } from '../model.ts';
import { decodeProtoMessage, encodeProtoEnvelope, encodeProtoMessage, openProto } from '../protobuf.ts';

/** An object in its envelope (runtime.Unknown). */
export function encodeProto(
  schema: ObjectSchema,
  gvk: { readonly apiVersion: string; readonly kind: string },
  object: object,
): Buffer {
  return encodeProtoEnvelope(gvk, encodeProtoMessage(schema, object));
}

/**
 * Decodes an enveloped body to a JSON-shaped object in message order. Pass it to `decodeKind` for the canonical form.
 * Throws ProtobufError.
 */
export function decodeProto(
  schema: ObjectSchema,
  bytes: Buffer,
): { apiVersion: string; kind: string; object: JsonObject } {
  const { apiVersion, kind, raw } = openProto(bytes);
  return { apiVersion, kind, object: decodeProtoMessage(schema, raw) };
}
