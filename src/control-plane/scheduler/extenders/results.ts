/**
 * Decodes the responses of k8s.io/kube-scheduler/extender/v1. The Go types have no JSON tags and Go matches field names
 * case-insensitively, so extenders write "NodeNames", "nodeNames" or "nodenames". Null means absent. All readers throw
 * an Error for a malformed response or one whose Error field is set.
 */
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { ownText } from '../../../lib/own-text.ts';

/** Messages are truncated because they end up in pod conditions. */
const MAX_MESSAGE_LENGTH = 1024;

/** ExtenderFilterResult. The maps have a reason by node name. */
export interface FilterResult {
  readonly nodeNames: readonly string[];
  readonly failed: ReadonlyMap<string, string>;
  /** Preemption would not help there. */
  readonly unresolvable: ReadonlyMap<string, string>;
}

export function readFilterResult(result: unknown, nodeCacheCapable = false): FilterResult {
  throwIfFailed(result);
  const names =
    (nodeCacheCapable ? field(result, 'NodeNames') : undefined) ??
    list(field(field(result, 'Nodes'), 'items'), 'Nodes.items').map((node) => field(field(node, 'metadata'), 'name'));
  const reasons = (name: string) =>
    new Map(entries(field(result, name), name).map(([node, why]) => [node, text(why, name)]));
  return {
    nodeNames: list(names, 'NodeNames').map((name) => text(name, 'the name of a node')),
    failed: reasons('FailedNodes'),
    unresolvable: reasons('FailedAndUnresolvableNodes'),
  };
}

/** HostPriorityList: scores by node name. */
export const readPriorities = (result: unknown): ReadonlyMap<string, number> =>
  new Map(
    list(result, 'HostPriorityList').map((one) => [
      text(field(one, 'Host'), 'Host'),
      integer(field(one, 'Score'), 'Score'),
    ]),
  );

export interface MetaVictims {
  readonly uids: readonly string[];
  /** The number of PodDisruptionBudget violations. */
  readonly violations: number;
}

/** ExtenderPreemptionResult: victims by node name. */
export const readVictims = (result: unknown): ReadonlyMap<string, MetaVictims> =>
  new Map(
    entries(field(result, 'NodeNameToMetaVictims'), 'NodeNameToMetaVictims').map(([node, victims]) => [
      node,
      {
        uids: list(field(victims, 'Pods'), 'Pods').map((pod) => text(field(pod, 'UID'), 'UID')),
        violations: integer(field(victims, 'NumPDBViolations'), 'NumPDBViolations'),
      },
    ]),
  );

/** Also reads an ExtenderBindingResult, which has only the Error field. */
export function throwIfFailed(result: unknown): void {
  const error = text(field(result, 'Error'), 'Error');
  if (error) throw new Error(error);
}

function field(object: unknown, name: string): unknown {
  const wanted = name.toLowerCase();
  return entries(object, `what holds ${name}`).findLast(([key]) => key.toLowerCase() === wanted)?.[1];
}

function reader<T>(type: string, zero: T, read: (value: unknown) => T | undefined) {
  return (value: unknown, what: string): T => {
    const result = value === undefined || value === null ? zero : read(value);
    if (result === undefined) throw new Error(`invalid extender response: ${what} is not ${type}`);
    return result;
  };
}

const entries = reader('an object', [], (value) => (isJsonObject(value) ? Object.entries(value) : undefined));
const list = reader<readonly unknown[]>('a list', [], (value) => (Array.isArray(value) ? value : undefined));
const text = reader('a string', '', (value) => {
  if (typeof value !== 'string') return undefined;
  return value.length > MAX_MESSAGE_LENGTH ? ownText(`${value.slice(0, MAX_MESSAGE_LENGTH)} ...`) : value;
});
const integer = reader('an integer', 0, (value) => (Number.isSafeInteger(value) ? Number(value) : undefined));
