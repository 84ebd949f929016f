/**
 * Minimum intervals between reconciles, in milliseconds. Both the cost of a reconcile and the number of events grow
 * with the number of pods, so without batching the total cost would be quadratic.
 */

/** For status counts: none below 250 pods, and 200 ms for 5,000. */
export const statusSyncInterval = (pods: number): number => Math.floor(pods / 250) * 10;

const MAX_INTERVAL_MS = 1000;
/** Objects with few pods are written rarely anyway, so they stay prompt in a busy cluster. */
const MAX_MS_PER_POD = 10;
/** What an object's own rollout causes, which does not make the cluster busy. */
const OWN_CHANGES_PER_POD = 3;

/**
 * For a busy cluster, where kube-controller-manager is slowed by its client's rate limit: 100 ms for every 50 recent
 * changes of other pods (a `RecentCount`).
 */
export function loadSyncInterval(pods: number, recentChanges: number): number {
  const others = Math.max(0, recentChanges - pods * OWN_CHANGES_PER_POD);
  return Math.min(Math.floor(others / 50) * 100, pods * MAX_MS_PER_POD, MAX_INTERVAL_MS);
}

/**
 * For endpoints, which list every pod: none below 50 pods, and at most a second because traffic depends on them.
 * kube-controller-manager uses a fixed --endpoint-updates-batch-period.
 */
export const endpointsSyncInterval = (pods: number): number => Math.min(Math.floor(pods / 50) * 20, MAX_INTERVAL_MS);
