/** Reduces responses to facts that can be compared, and names each difference by a signature. */

import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { childKeys, valueAt } from './json-paths.ts';
import type { Request, Response } from './session.ts';
import { NAME } from './templates.ts';

/** Such as "code" -> "422", "error spec.replicas" -> "Invalid" and "object spec.paused" -> "true". */
export type Facts = ReadonlyMap<string, string>;

export interface Difference {
  /** The same for differences that probably have one cause. */
  readonly signature: string;
  /** Only the text of a message differs. */
  readonly isWording: boolean;
  /** The facts that differ; null where a server lacks one. */
  readonly peer: Readonly<Record<string, string | null>>;
  readonly skiff: Readonly<Record<string, string | null>>;
}

export interface Cause {
  readonly field: string;
  readonly type: string;
  readonly message: string;
}

export function causesOf({ body }: Response): Cause[] {
  const causes = valueAt(body, ['details', 'causes']);
  return (Array.isArray(causes) ? causes : []).map((cause) => ({
    field: String(valueAt(cause, ['field']) ?? ''),
    type: String(valueAt(cause, ['reason']) ?? '').replace('FieldValue', ''),
    // The error for an undecodable patch result quotes the whole object.
    message: String(valueAt(cause, ['message'])).replace(/^Invalid value: "\{.*\}":/, 'Invalid value: OBJECT:'),
  }));
}

export function factsOf(request: Pick<Request, 'path'>, response: Response): Facts {
  const { code, body, warnings } = response;
  const facts = new Map([['code', String(code)]]);
  for (const warning of warnings)
    facts.set(`warning ${warning.replace(/^299 - "|"$/g, '').replaceAll('\\"', '"')}`, 'sent');
  if (code >= 300) addFailure(facts, response);
  else if (String(valueAt(body, ['kind'])).endsWith('List')) addList(facts, request, body);
  else addLeaves(facts, body, '');
  return facts;
}

function addFailure(facts: Map<string, string>, response: Response): void {
  facts.set('reason', String(valueAt(response.body, ['reason']) ?? ''));
  const causes = causesOf(response);
  for (const [field, group] of Map.groupBy(causes, (cause) => cause.field)) {
    facts.set(`error ${field}`, [...new Set(group.map(({ type }) => type))].sort().join());
    facts.set(`message ${field}`, [...new Set(group.map(({ message }) => message))].sort().join(' | '));
  }
  if (causes.length > 0) return;
  const message = String(valueAt(response.body, ['message']) ?? response.body);
  facts.set('message', message.replace(/(ResourceVersion in [^:(]*[:(] ?|current: |resourceVersion:)\d+/g, '$1N'));
}

/** The servers bootstrap different objects, so only the object under test counts, and only in a whole, fresh list. */
function addList(facts: Map<string, string>, { path }: Pick<Request, 'path'>, list: unknown): void {
  facts.set('object kind', String(valueAt(list, ['kind'])));
  const items = valueAt(list, ['items']);
  if (!Array.isArray(items) || /[?&](limit|resourceVersion)=/.test(path)) return;
  facts.set('object listed', String(items.some((item) => valueAt(item, ['metadata', 'name']) === NAME)));
}

/** The facts of a value that stands at `path` in an object. */
export function leavesOf(value: unknown, path: string): Facts {
  const facts = new Map<string, string>();
  addLeaves(facts, value, path);
  return facts;
}

function addLeaves(facts: Map<string, string>, value: unknown, path: string): void {
  if (path === 'metadata.managedFields' && Array.isArray(value)) {
    // Entries are ordered by time, in seconds.
    for (const entry of value) addManagedFields(facts, entry);
    return;
  }
  const keys = childKeys(value);
  if (keys.length === 0) facts.set(`object ${path}`, JSON.stringify(value));
  for (const key of keys) {
    const child = typeof key === 'number' ? `${path}[${key}]` : path === '' ? key : `${path}.${key}`;
    addLeaves(facts, valueAt(value, [key]), child);
  }
}

function addManagedFields(facts: Map<string, string>, entry: unknown): void {
  if (!isJsonObject(entry)) return;
  const owner = [entry.manager, entry.operation, entry.subresource].filter(Boolean).join('/');
  const add = (fields: unknown, path: string) => {
    const keys = childKeys(fields);
    if (keys.length === 0) facts.set(`managedFields ${owner} ${path}`, String(entry.apiVersion));
    for (const key of keys) add(valueAt(fields, [key]), `${path}.${String(key).replace(/^f:/, '')}`);
  };
  add(entry.fieldsV1, '');
}

/** Drops what varies between instances of one fault: indexes, keys, quoted values and the path to a pod template. */
const generalize = (text: string): string =>
  text
    .replace(/\.k:\{.*?\}|\[[^\]]*\]/g, '[]')
    .replace(/"[^"]*"/g, '""')
    .replace(/\b\d+\b/g, 'N')
    .replace(/(spec\.jobTemplate\.)?(spec\.)?template\.(?=spec|metadata)/, '')
    .replace(/(initC|ephemeralC)ontainers\[/, 'containers[')
    .replace(/\b(properties|labels|matchLabels|annotations|data)\..*/, '$1.*')
    .replace(/^(managedFields )[^/]*\//, '$1')
    .slice(0, 140);

const isMessage = (key: string): boolean => key.startsWith('message');
const aspects = ['code', 'reason', 'error', 'object', 'managedFields', 'warning', 'message'];

/** The most significant difference, if there is one. */
export function compare(peer: Facts, skiff: Facts): Difference | undefined {
  const differing = [...new Set([...peer.keys(), ...skiff.keys()])].filter((key) => peer.get(key) !== skiff.get(key));
  const aspect = aspects.find((name) => differing.some((key) => key.startsWith(name)));
  if (!aspect) return undefined;
  const isAboutFailure = (key: string) => /^(code|reason|error|message)/.test(key);
  const keys = differing.filter((key) =>
    aspect === 'code' || aspect === 'error' ? isAboutFailure(key) : key.startsWith(aspect),
  );
  const pick = (facts: Facts) => Object.fromEntries(keys.map((key) => [key, facts.get(key) ?? null]));
  const first = keys.find((key) => key.startsWith(aspect)) ?? aspect;
  const sides = (show: (fact: string | undefined) => string) =>
    `peer ${show(peer.get(first))}, Skiff ${show(skiff.get(first))}`;
  let signature = `${generalize(first)}: ${sides((fact) => (fact === undefined ? 'none' : aspect === 'error' || aspect === 'reason' ? fact : 'has it'))}`;
  if (aspect === 'code') {
    const cause = keys.find((key) => key.startsWith('error')) ?? peer.get('message') ?? skiff.get('message') ?? '';
    signature = `code: ${sides(String)}: ${generalize(cause).slice(0, 80)}`;
  } else if (aspect === 'message') {
    signature = `message: ${generalize(peer.get(first) ?? '')
      .replace(/\{.*/, '')
      .slice(0, 70)}`;
  }
  return { signature, isWording: isMessage(aspect), peer: pick(peer), skiff: pick(skiff) };
}
