import { fromJSON, type PackageDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';

/**
 * Loads proto3 definitions from a string, since the bundle has no .proto files. Decoded messages have camelCase names,
 * int64 as decimal strings, enums as names, and defaults filled in.
 */
export function loadProto(packageName: string, source: string): PackageDefinition {
  const { root } = protobuf.parse(`syntax = "proto3"; package ${packageName}; ${source}`);
  return fromJSON(root.toJSON(), { longs: String, enums: String, defaults: true });
}
