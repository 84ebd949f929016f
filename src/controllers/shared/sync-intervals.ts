/**
 * A look at an object costs in proportion to its pods, and as many events must not cost the square. These are the
 * milliseconds that lie between looks, so that each takes in the news of many pods.
 */

/** Where pods are counted: a fifth of a second for five thousand, none for fewer than 250. */
export const statusSyncInterval = (pods: number): number => Math.floor(pods / 250) * 10;

/**
 * Where each pod is written out, as a Service's are: none for fewer than 50, and a second at most, since traffic goes by it.
 * kube-controller-manager has a fixed --endpoint-updates-batch-period for this.
 */
export const endpointsSyncInterval = (pods: number): number => Math.min(Math.floor(pods / 50) * 20, 1000);
