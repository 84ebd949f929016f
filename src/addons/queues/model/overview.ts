import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { buildForest, type TreeNode } from '../admission/tree.ts';
import type { ClusterQueue, Cohort } from '../api/resources.ts';
import { amountOf } from './amounts.ts';
import { cohortNode, queueNode } from './node-config.ts';

export interface ResourceRow {
  readonly resource: string;
  readonly used: number;
  /** Nominal. That of a cohort includes its members'. */
  readonly quota: number;
}

export interface OverviewRow {
  readonly kind: TreeNode['kind'];
  readonly name: string;
  readonly depth: number;
  /** False for a cohort that only its members name. */
  readonly exists: boolean;
  /** Both are undefined for a root, which has no siblings to share with. */
  readonly weight: number | undefined;
  readonly share: number | undefined;
  /** Summed over flavors. */
  readonly resources: readonly ResourceRow[];
  readonly admitted: number;
  readonly pending: number;
  /** Why a ClusterQueue admits nothing. */
  readonly problem: string | undefined;
}

/** The trees of cohorts and queues, depth first, from the status of the ClusterQueues. */
export function overviewOf(queues: readonly ClusterQueue[], cohorts: readonly Cohort[]): OverviewRow[] {
  const forest = buildForest({ queues: queues.map(queueNode), cohorts: cohorts.map(cohortNode) });
  const statuses = new Map(queues.map(({ metadata, status }) => [forest.queues.get(metadata.name), status]));
  for (const [node, status] of statuses) {
    for (const { name: flavor, resources } of status?.flavorsReservation ?? status?.flavorsUsage ?? []) {
      for (const { name, total } of resources) node?.account(flavor, name).charge('planned', amountOf(name, total));
    }
  }
  const rowsOf = (nodes: readonly TreeNode[]): OverviewRow[] =>
    nodes.toSorted((a, b) => a.config.name.localeCompare(b.config.name)).flatMap(subtree);

  function subtree(node: TreeNode): OverviewRow[] {
    const { kind, config, parent, path } = node;
    const below = rowsOf(node.children);
    const members = below.filter(({ depth }) => depth === path.length);
    const status = statuses.get(node);
    const own = config.quotas.map(({ flavor, resource, nominal }) => ({
      resource,
      quota: nominal,
      used: kind === 'Cohort' ? 0 : node.account(flavor, resource).used.planned,
    }));
    const byResource = Map.groupBy([...own, ...members.flatMap((row) => row.resources)], (one) => one.resource);
    const active = findCondition(status?.conditions, 'Active');
    const row = {
      kind,
      name: config.name,
      depth: path.length - 1,
      exists: kind === 'ClusterQueue' || cohorts.some(({ metadata }) => metadata.name === config.name),
      weight: parent && config.weight,
      share: parent && node.share(),
      resources: [...byResource].map(([resource, all]) => ({
        resource,
        used: sum(all, 'used'),
        quota: sum(all, 'quota'),
      })),
      admitted: status?.admittedWorkloads ?? sum(members, 'admitted'),
      pending: status?.pendingWorkloads ?? sum(members, 'pending'),
      problem: active?.status === 'False' ? active.message : undefined,
    };
    return [row, ...below];
  }
  return rowsOf([...forest.cohorts.values(), ...forest.queues.values()].filter(({ parent }) => !parent));
}

const sum = <K extends string>(rows: readonly Record<K, number>[], field: K): number =>
  rows.reduce((total, row) => total + row[field], 0);
