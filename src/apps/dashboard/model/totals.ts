import { type Amounts, sumAmounts, sumByMachine } from '../../../kube/dashboard-kit/model/amounts.ts';
import type { Topology } from './topology.ts';

export interface Readiness {
  readonly ready: number;
  readonly total: number;
}

export interface Totals {
  readonly nodes: Readiness;
  /** Without pods that have finished. */
  readonly pods: Readiness;
  readonly workloads: Readiness;
  /** The requests of scheduled pods. */
  readonly requests: Amounts;
  /** Nodes that share a machine count once. */
  readonly allocatable: Amounts;
  readonly machines: number;
  readonly simulatedNodes: number;
}

const readiness = (states: readonly boolean[]): Readiness => ({
  ready: states.filter(Boolean).length,
  total: states.length,
});

export function totalsOf({ all, pods }: Topology): Totals {
  const nodes = all.flatMap(({ node }) => node ?? []);
  const active = pods.flatMap(({ pod }) => (pod && !pod.terminal ? pod : []));
  const workloads = all.flatMap(({ replicas, kind, owner }) =>
    replicas && !(kind === 'ReplicaSet' && owner) ? replicas : [],
  );
  return {
    nodes: readiness(nodes.map(({ ready }) => ready)),
    pods: readiness(active.map(({ ready }) => ready)),
    workloads: readiness(workloads.map(({ ready, desired }) => ready >= desired)),
    requests: sumAmounts(active.flatMap(({ node, requests }) => (node ? requests : []))),
    allocatable: sumByMachine(nodes.map(({ machine, allocatable }) => [machine, allocatable])),
    machines: new Set(nodes.map(({ machine }) => machine)).size,
    simulatedNodes: nodes.filter(({ info }) => info.containerRuntimeVersion?.startsWith('simulated:')).length,
  };
}
