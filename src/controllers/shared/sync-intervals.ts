/**
 * Minimum intervals between reconciles, in milliseconds. Both the cost of a reconcile and the number of events grow
 * with the number of pods, so without batching the total cost would be quadratic.
 */

/** For status counts: none below 250 pods, and 200 ms for 5,000. */
export const statusSyncInterval = (pods: number): number => Math.floor(pods / 250) * 10;

/**
 * For endpoints, which list every pod: none below 50 pods, and at most a second because traffic depends on them.
 * kube-controller-manager uses a fixed --endpoint-updates-batch-period.
 */
export const endpointsSyncInterval = (pods: number): number => Math.min(Math.floor(pods / 50) * 20, 1000);
