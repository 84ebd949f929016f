import * as v from 'valibot';
import { type ConfigTypes, configKind } from '../../../kube/component-base/config-file/kinds.ts';
import { decodeConfigValue } from '../../../kube/component-base/config-file/read.ts';
import type { StateSchema } from '../../../lib/fs/state-file.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { converted, validate } from '../../../lib/validate.ts';

const apiVersion = 'internal.skiff.io/v1';

export interface RecordFormat<T> {
  encode(record: T): Buffer;
  /** Throws for anything but a record of this kind. Empty fields come back absent. */
  decode(bytes: Buffer | string): T;
  /** For a record that is also kept in a file. */
  readonly schema: StateSchema<T>;
}

/** A versioned JSON record that servers exchange. `types` must have one named `kind`. */
export function recordFormat<T extends object>(kind: string, types: ConfigTypes): RecordFormat<T> {
  const described = configKind<T>(kind, { [apiVersion]: types });
  const encode = (record: T) => ({ apiVersion, kind, ...record });
  const decode = (json: unknown) => decodeConfigValue(json, described).object;
  return {
    encode: (record) => Buffer.from(JSON.stringify(encode(record))),
    decode: (bytes) => decode(jsonParse(bytes.toString())),
    schema: { layout: 'line', encode, content: converted(v.unknown(), decode), versionOf },
  };
}

const versionOf = (json: unknown): number =>
  Number(
    /^internal\.skiff\.io\/v(\d+)$/.exec(validate(v.object({ apiVersion: v.string() }), json).apiVersion)?.[1] ?? 1,
  );
