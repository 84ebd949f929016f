/** Parses CDI spec files. https://github.com/cncf-tags/container-device-interface/blob/main/SPEC.md */

import * as v from 'valibot';
import type { JsonObject } from '../../../../kube/schema/json/json.ts';
import { parseYamlFile } from '../../../../kube/schema/yaml/file.ts';
import {
  anyMapping,
  converted,
  listOf,
  type Schema,
  section,
  unlessEmpty,
  validate,
} from '../../../../lib/validate.ts';

export interface DeviceNode {
  readonly path: string;
  readonly hostPath?: string;
  readonly type?: string;
  readonly major?: number;
  readonly minor?: number;
  readonly fileMode?: number;
  readonly permissions?: string;
  readonly uid?: number;
  readonly gid?: number;
}

export interface CdiMount {
  readonly hostPath: string;
  readonly containerPath: string;
  readonly type?: string;
  readonly options: readonly string[];
}

export interface CdiEdits {
  readonly env: readonly string[];
  readonly deviceNodes: readonly DeviceNode[];
  readonly mounts: readonly CdiMount[];
  readonly additionalGids: readonly number[];
  /** Hooks, intelRdt, netDevices and later additions, which only a runtime can apply. */
  readonly others: Readonly<JsonObject>;
}

export interface CdiSpec {
  readonly version: string;
  /** Applied once if any device of the spec is used. */
  readonly common: CdiEdits;
  /** By qualified name. */
  readonly devices: ReadonlyMap<string, CdiEdits>;
}

const text = v.message(v.pipe(v.string(), v.nonEmpty()), 'must be a non-empty string');
const integer = v.message(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 'must be a non-negative integer');
const annotations = v.optional(v.unknown());

const deviceNode = section({
  path: text,
  ...v.entriesFromList(['hostPath', 'type', 'permissions'], unlessEmpty(text)),
  ...v.entriesFromList(['major', 'minor', 'fileMode', 'uid', 'gid'], unlessEmpty(integer)),
});

const knownEdits = {
  env: listOf(v.message(v.pipe(v.string(), v.regex(/^[^=]+=/)), 'must be NAME=VALUE')),
  deviceNodes: listOf(deviceNode),
  mounts: listOf(section({ hostPath: text, containerPath: text, type: unlessEmpty(text), options: listOf(text) })),
  additionalGids: listOf(integer),
};

const isSet = (field: unknown) => field !== null && !(Array.isArray(field) && field.length === 0);

const containerEdits: Schema<CdiEdits> = v.pipe(
  converted(v.nullish(anyMapping, {}), (given): unknown => {
    const others = Object.entries(given).filter(([key, field]) => !Object.hasOwn(knownEdits, key) && isSet(field));
    return { ...given, others: Object.fromEntries(others) };
  }),
  v.object({ ...knownEdits, others: anyMapping }),
);

/** An unquoted index such as `name: 0` is a number in YAML. */
const device = section({
  name: v.union([v.number(), text], 'must be a non-empty string'),
  annotations,
  containerEdits,
});
const specSchema = section({ cdiVersion: text, kind: text, annotations, devices: listOf(device), containerEdits });

/** Throws an Error that names the field. */
export function parseSpec(source: string): CdiSpec {
  const { value, repeated } = parseYamlFile(source);
  if (repeated.length > 0) throw new Error(repeated.join(', '));
  const spec = validate(specSchema, value);
  const devices = new Map(spec.devices.map((one) => [`${spec.kind}=${one.name}`, one.containerEdits]));
  if (devices.size < spec.devices.length) throw new Error('devices has two entries with the same name');
  return { version: spec.cdiVersion, common: spec.containerEdits, devices };
}
