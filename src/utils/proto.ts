import { fromJSON, type PackageDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';

/** Sources are constants, and parsing CRI's takes 70 ms. */
const loaded = new Map<string, PackageDefinition>();

/**
 * Loads proto3 definitions from a string, since the bundle has no .proto files. Decoded messages have camelCase names,
 * int64 as decimal strings, enums as names, and defaults filled in.
 */
export function loadProto(packageName: string, source: string): PackageDefinition {
  const text = `syntax = "proto3"; package ${packageName}; ${source}`;
  const definition =
    loaded.get(text) ?? fromJSON(protobuf.parse(text).root.toJSON(), { longs: String, enums: String, defaults: true });
  loaded.set(text, definition);
  return definition;
}
