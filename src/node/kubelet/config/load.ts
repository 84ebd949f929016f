import { readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { readFeatureGates } from '../../../kube/api/feature-gates.ts';
import { configKind } from '../../../kube/component-base/config-file/kinds.ts';
import { decodeConfigValue, readConfigFile } from '../../../kube/component-base/config-file/read.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { hasSeveralDocuments } from '../../../kube/schema/yaml/file.ts';
import { blame, ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { fileProblem } from '../../../lib/fs/text-file.ts';
import { inAnyVersion } from '../../../lib/kubernetes-version.ts';
import { inconsistencies } from './consistency.ts';
import { allFieldFlags, type KubeletFlags, parseNodeLabels } from './flags.ts';
import { type Setting, type StringMap, schemaOf } from './setting.ts';
import { type KubeletConfig, settings } from './settings.ts';
import { checkUnsupported, type Findings, isZero, unsupportedFields } from './unsupported-fields.ts';

export const KUBELET_CONFIG_TYPE = { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration' };

const bySetting = new Map<string, Setting<unknown>>(Object.entries(settings));
const PATHS = ['staticPodPath', 'resolvConf'];

function kindOf<T extends object>() {
  const others = Object.keys(unsupportedFields).map((path) => [path.split('.')[0], { type: 'JSON', pointer: true }]);
  return configKind<T>(KUBELET_CONFIG_TYPE.kind, {
    [KUBELET_CONFIG_TYPE.apiVersion]: Object.assign(
      { KubeletConfiguration: { ...schemaOf(settings), ...Object.fromEntries(others) } },
      ...[...bySetting.values()].map(({ types }) => types),
    ),
  });
}

export interface LoadedKubeletConfig {
  readonly config: KubeletConfig;
  readonly nodeLabels: StringMap;
  /** Name the fields that have no effect. */
  readonly warnings: readonly string[];
}

/** Skiff's defaults with `fields` in their place. */
export function kubeletConfig(fields: Partial<KubeletConfig> | JsonObject = {}): KubeletConfig {
  const defaults = Object.fromEntries([...bySetting].map(([name, setting]) => [name, setting.default]));
  return decodeConfigValue({ ...defaults, ...fields, ...KUBELET_CONFIG_TYPE }, kindOf<KubeletConfig>()).object;
}

/** Defaults, then the file, its drop-ins in name order, and the flags. Throws a ConfigurationError. */
export function loadKubeletConfig(flags: KubeletFlags): LoadedKubeletConfig {
  const warnings: string[] = [];
  const given: JsonObject = {};
  const files = [
    ...(flags.kubeletConfig ? [{ flag: '--kubelet-config', file: flags.kubeletConfig }] : []),
    ...dropIns(flags.kubeletConfigDir).map((file) => ({ flag: '--kubelet-config-dir', file })),
  ];
  for (const { flag, file } of files) {
    for (const [name, value] of Object.entries(readFields(file, flag, warnings))) {
      const before = given[name];
      given[name] = isJsonObject(before) && isJsonObject(value) ? { ...before, ...value } : value;
    }
  }
  Object.assign(given, flagFields(flags));
  if (given.mergeDefaultEvictionSettings && isJsonObject(given.evictionHard))
    given.evictionHard = { ...settings.evictionHard.default, ...given.evictionHard };
  const config = kubeletConfig(given);
  const problems = [...inconsistencies(config, new Set(Object.keys(given)))];
  if (problems.length > 0) throw new ConfigurationError(`Invalid kubelet configuration: ${problems.join('; ')}`);
  const pairs = Object.entries(config.featureGates).map(([gate, on]) => `${gate}=${on}`);
  const { unsupported } = blame('featureGates', () => inAnyVersion((minor) => readFeatureGates(pairs, minor)));
  if (unsupported.length > 0) warnings.push(`featureGates have no effect: ${unsupported.join(', ')}`);
  return { config, warnings, nodeLabels: blame('--node-labels', () => parseNodeLabels(flags.nodeLabels ?? [])) };
}

function dropIns(dir: string | undefined): string[] {
  if (!dir) return [];
  try {
    const names = readdirSync(dir).filter((name) => name.endsWith('.conf'));
    return names.sort().map((name) => join(dir, name));
  } catch (error) {
    throw new ConfigurationError(`--kubelet-config-dir: ${fileProblem(dir, error)}`);
  }
}

function readFields(file: string, flag: string, warnings: string[]): JsonObject {
  const { object, text } = readConfigFile(file, kindOf<JsonObject>(), flag);
  const { apiVersion: _, kind: __, ...document } = object;
  const findings: Findings = { errors: [], warnings: [] };
  if (hasSeveralDocuments(text)) findings.errors.push('it has more than one YAML document: keep only this one');
  const fields: JsonObject = {};
  for (const [name, raw] of Object.entries(document)) {
    const setting = bySetting.get(name);
    const value = raw !== null && setting?.fromFile ? setting.fromFile(raw) : raw;
    if (!setting) checkUnsupported(name, value, findings);
    if (!setting || isUnset(setting, value)) continue;
    const problem = problemOf(setting, value);
    if (problem) findings.errors.push(`${name}: ${problem}`);
    fields[name] = PATHS.includes(name) && typeof value === 'string' ? resolve(dirname(file), value) : value;
  }
  if (findings.errors.length > 0) throw new ConfigurationError(`${flag}: ${file}: ${findings.errors.join('; ')}`);
  warnings.push(...findings.warnings.map((warning) => `${file}: ${warning}`));
  return fields;
}

function isUnset({ keepsZero, schema }: Setting<unknown>, value: unknown): boolean {
  if (schema.type && isJsonObject(value) && !keepsZero) return Object.values(value).every(isZero);
  return value === null || (isZero(value) && !keepsZero);
}

function problemOf(setting: Setting<unknown>, value: unknown): string | undefined {
  try {
    return setting.check?.(value);
  } catch (error) {
    return messageOf(error);
  }
}

function flagFields(flags: Readonly<Record<string, string | readonly string[] | undefined>>): JsonObject {
  const fields: JsonObject = {};
  for (const [key, { usage, field, list, value = String }] of Object.entries(allFieldFlags)) {
    const text = flags[key];
    if (text === undefined || text === '') continue;
    fields[field] = blame(usage.split(' ', 1)[0] ?? '', () => {
      const parsed = typeof text === 'string' ? value(text) : list?.(text);
      const problem = problemOf(settings[field], parsed);
      if (problem) throw new Error(problem);
      return parsed;
    });
  }
  return fields;
}
