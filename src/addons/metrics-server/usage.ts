import type { NodeUsage, Usage } from '../../component-base/resource-usage.ts';

/** From what a node has counted at two times to what is used between them. */

/** A look at what a container or a node has used. */
export interface Count {
  /** Milliseconds since the epoch. */
  readonly time: number;
  /** Since it started. */
  readonly cpuNanoseconds: number;
  readonly memoryBytes: number;
  /** Milliseconds since the epoch, where it is known. */
  readonly startedAt?: number;
}

/** A look at a node and all that runs on it. */
export interface NodeCount {
  readonly node: Count | undefined;
  /** Containers by their names, by "namespace/name" of the pod. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Count>>;
}

/** Since the first look, or since the start of what began after it. Undefined where that says nothing. */
function usageSince(before: Count | undefined, now: Count): Usage | undefined {
  const { startedAt } = now;
  const isNew = !before || (startedAt !== undefined && startedAt > before.time);
  const first = isNew ? startedAt && { time: startedAt, cpuNanoseconds: 0 } : before;
  if (!first || now.time <= first.time || now.cpuNanoseconds < first.cpuNanoseconds) return undefined;
  const window = now.time - first.time;
  const cpu = Math.round(((now.cpuNanoseconds - first.cpuNanoseconds) * 1000) / window);
  return { cpu, memory: now.memoryBytes, time: now.time, window };
}

export function usageBetween(before: NodeCount, now: NodeCount): NodeUsage {
  const pods = new Map<string, ReadonlyMap<string, Usage>>();
  for (const [pod, containers] of now.pods) {
    const used = new Map<string, Usage>();
    for (const [name, count] of containers) {
      const usage = usageSince(before.pods.get(pod)?.get(name), count);
      if (usage) used.set(name, usage);
    }
    if (used.size === containers.size) pods.set(pod, used);
  }
  return { node: now.node && usageSince(before.node, now.node), pods };
}
