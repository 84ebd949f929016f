/** Turns a snapshot into facts that can be compared: without times, identifiers, and counts that depend on timing. */

import { normalize } from 'node:path';
import type { ContainerStatus, Pod } from '../../src/kube/api/core/v1.gen.ts';
import { isSidecar } from '../../src/kube/api/helpers/pod-containers.ts';
import { isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import type { Observation, RuntimeCall, Snapshot } from './case.ts';
import { type Facts, parseOutput } from './report.ts';
import { containerStatuses, isCrashLooping, isTransient } from './rest.ts';

const patterns: readonly (readonly [RegExp, string])[] = [
  [/\/var\/lib\/(upstream\/|skiff\/agent\/)?kubelet/g, 'ROOT'],
  [/\/var\/(lib\/upstream\/logs|lib\/skiff\/agent\/pod-logs|log\/pods)/g, 'LOGS'],
  [/(\/skiff)?\/kubepods/g, 'CGROUPS'],
  [/(?<!sha256:)\b[0-9a-f]{64}\b/g, 'ID'],
  [/\b10\.244\.\d+\.\d+\b/g, 'POD_IP'],
  [/kube-api-access-\w{5}/g, 'kube-api-access'],
  [/\.\.\d{4}(_\d\d){5}\.\d+/g, '..TIME'],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME'],
  [/(\/containers\/[^/]+\/)[0-9a-f]{8}\b/g, '$1FILE'],
  [/used: \d+/g, 'used: N'],
  [/\/proc\/self\/fd\/\d+/g, '/proc/self/fd/N'],
];

/** The fields that identify the items of a list. Other lists are ordered. */
const LIST_KEYS: Readonly<Record<string, string>> = {
  envs: 'key',
  mounts: 'containerPath',
  conditions: 'type',
  hugepageLimits: 'pageSize',
  containerStatuses: 'name',
  initContainerStatuses: 'name',
  ephemeralContainerStatuses: 'name',
};
const UNORDERED = new Set(['options', 'maskedPaths', 'readonlyPaths']);

function flatten(facts: Facts, path: string, value: unknown, name = ''): void {
  const key = LIST_KEYS[name];
  if (Array.isArray(value) && key)
    for (const item of value)
      flatten(
        facts,
        `${path}[${name === 'mounts' ? normalize(item[key]) : item[key]}]`,
        name === 'envs' ? `${atob(item.value)}$` : { ...item, [key]: '' },
      );
  else if (Array.isArray(value) && value.length > 0)
    facts[path] = JSON.stringify(UNORDERED.has(name) ? value.toSorted() : value);
  else if (isJsonObject(value))
    for (const [field, child] of Object.entries(value)) flatten(facts, `${path}.${field}`, child, field);
  else if (!Array.isArray(value) && value !== '' && value !== false && value !== null && value !== undefined)
    facts[path] = String(value);
}

/** In a crash loop the number of restarts depends on the moment, and so does whether the status shows the wait. */
function steadyStatus(pod: Pod, status: ContainerStatus): object {
  if (!isCrashLooping(pod, status)) return status;
  return {
    ...status,
    restartCount: 'several',
    state: { crashLoop: status.state.terminated ?? status.lastState.terminated },
    lastState: {},
  };
}

function callFacts(facts: Facts, { calls, pod }: Snapshot): void {
  const nameOf = ({ container, attempt }: RuntimeCall) => `${container ?? 'sandbox'}#${attempt}`;
  const sidecars = (pod.spec.initContainers ?? []).filter(isSidecar).map(({ name }) => name);
  // Ephemeral containers stop independently of the others.
  const ordered = calls.filter(
    ({ container }) => !pod.spec.ephemeralContainers?.some(({ name }) => name === container),
  );
  for (const call of calls) {
    const { method, request, began } = call;
    const path = `${method} ${nameOf(call)}`;
    if (method === 'ExecSync') facts[`${path} ${JSON.stringify(request.cmd)}`] = `timeout ${request.timeout}`;
    else if (method !== 'StopContainer') flatten(facts, path, { called: true, ...request });
    else if (!facts[path]) {
      facts[path] = String(request.timeout);
      const earlier = ordered.filter((one) => one.method === method && (one.ended ?? began) < began).map(nameOf);
      if (sidecars.includes(call.container ?? '')) facts[`${path} after`] = [...new Set(earlier)].sort().join();
    }
  }
  const starts = calls.filter(({ method, attempt }) => method === 'StartContainer' && attempt === 0);
  facts['order of starts'] = starts.map(nameOf).join();
}

export function viewOf(snapshot: Snapshot, { aliases, events, setbacks = [] }: Observation): Facts {
  const { pod, output, logs, cgroup, refusal } = snapshot;
  const facts: Facts = {};
  const steady = (list: readonly ContainerStatus[] | undefined) => list?.map((status) => steadyStatus(pod, status));
  const { status = {} } = pod;
  flatten(facts, 'status', {
    ...status,
    containerStatuses: steady(status.containerStatuses),
    initContainerStatuses: steady(status.initContainerStatuses),
  });
  for (const { type, reason, message, involvedObject } of events.filter((event) => !isTransient(event)))
    facts[`event ${type} ${reason} ${/\{(.*)\}/.exec(involvedObject.fieldPath ?? '')?.[1] ?? 'pod'}: ${message}`] =
      'yes';
  for (const setback of setbacks) facts[`setback ${setback}`] = 'yes';
  callFacts(facts, snapshot);
  for (const [instance, text] of Object.entries(output))
    for (const [key, value] of Object.entries(parseOutput(text))) facts[`inside ${instance} ${key}`] = value;
  flatten(facts, 'logs', logs);
  // The kubelets remove the cgroup of an ended pod at different moments.
  if (!isPodTerminal(pod)) flatten(facts, 'cgroup', cgroup);
  flatten(facts, 'refusal', refusal);

  const own = aliases.map(([text, name]) => [new RegExp(`${text.replaceAll('.', '\\.')}(?!\\d)`, 'g'), name] as const);
  const aliased = (text: string) =>
    [...own, ...patterns].reduce((rest, [pattern, name]) => rest.replace(pattern, name), text);
  return Object.fromEntries(Object.entries(facts).map(([key, value]) => [aliased(key), aliased(value)]));
}

/** The containers of which only the first two attempts can be compared. */
export const loopingContainers = ({ pod }: Snapshot): string[] =>
  containerStatuses(pod).flatMap((status) => (isCrashLooping(pod, status) ? status.name : []));
