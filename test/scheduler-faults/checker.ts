/** Checks a run against the store's history. It shares no code with the scheduler or the nodes. */

/** One version of a pod. */
export interface PodVersion {
  readonly name: string;
  /** Whole CPUs. */
  readonly cpu: number;
  readonly node?: string;
  readonly phase?: string;
  /** The reason of its DisruptionTarget condition, or of its status. */
  readonly reason?: string;
  readonly deleted?: boolean;
}

export interface History {
  /** The capacity of each node. */
  readonly capacity: { readonly cpu: number; readonly pods: number };
  /** Names of the pods that were created. Each ends by itself once it runs. */
  readonly created: readonly string[];
  /** In the order of their revisions. */
  readonly versions: readonly PodVersion[];
  /** A pod's name for each binding that the server accepted. */
  readonly bindings: readonly string[];
  readonly vanishedNodes: readonly string[];
}

/**
 * Returns the violated invariants: no pod lost or bound twice, and no node overcommitted at any revision. `counted`
 * selects the pods that use capacity: a single scheduler must not bind too many, while with competing schedulers the
 * node rejects the excess.
 */
export function violations(history: History, counted: 'bound' | 'running'): string[] {
  const found = new Set<string>();
  const pods = new Map<string, PodVersion>();
  const takesRoom = ({ phase, deleted }: PodVersion) =>
    !deleted && (phase === 'Running' || (phase === 'Pending' && counted === 'bound'));
  for (const pod of history.versions) {
    const before = pods.get(pod.name);
    pods.set(pod.name, pod);
    if (before?.node && before.node !== pod.node) found.add(`${pod.name} is bound twice`);
    if (!pod.node) continue;
    const there = [...pods.values()].filter((other) => other.node === pod.node && takesRoom(other));
    const cpu = there.reduce((sum, other) => sum + other.cpu, 0);
    if (cpu > history.capacity.cpu || there.length > history.capacity.pods) found.add(`${pod.node} is overcommitted`);
  }
  for (const name of history.created) {
    if (history.bindings.indexOf(name) !== history.bindings.lastIndexOf(name)) found.add(`${name} is bound twice`);
    const { node = '', phase, reason = '', deleted } = pods.get(name) ?? {};
    // In each of these cases the pod's owner would replace it.
    const isAccountedFor =
      (deleted && history.vanishedNodes.includes(node)) ||
      (deleted && reason === 'PreemptionByScheduler') ||
      (phase === 'Failed' && reason.startsWith('OutOf') && counted === 'running');
    if (phase !== 'Succeeded' && !isAccountedFor) found.add(`${name} is lost`);
  }
  return [...found];
}
