import { start } from './cluster.ts';
import type { TestCluster, TestClusterOptions } from './test-cluster.ts';

export { clusterprofiles } from '../api/contracts/federation/cluster-profile.ts';
export { placements } from '../api/contracts/federation/placement.ts';
export {
  clusteroverridepolicies,
  clusterpropagationpolicies,
  overridepolicies,
  propagationpolicies,
} from '../api/contracts/federation/policies.ts';
export { ApiError, isAlreadyExists, isConflict, isNotFound } from '../api/machinery/errors.ts';
export type { Draft, KubeList, KubeObject, ResourceType } from '../api/machinery/resource.ts';
export type { Client } from '../client/client.ts';
export { InformerFactory } from '../client/informer.ts';
export * from '../client/public/api.ts';
export type { Simulation } from '../kubelet/simulated/simulation.ts';
export { int64, toBigInt } from '../schema/json/int64.ts';
export { type Clock, FakeClock, realClock } from '../utils/async/clock.ts';
export { federate } from './federate.ts';
export * from './simulate-faults.ts';
export type { ApplyOptions, TestCluster, TestClusterOptions } from './test-cluster.ts';

/**
 * A whole cluster in this process: API server over a store in memory, all controllers, the scheduler, and simulated
 * nodes on which pods run. Namespaces empty themselves and owned objects go with their owners, as in a real cluster.
 *
 * @example
 * const cluster = await startCluster();
 * const namespace = await cluster.createNamespace();
 * const api = cluster.client.resource(pods);
 * await api.create(namespace, { metadata: { name: 'web' }, spec: { containers: [{ name: 'web', image: 'web:1' }] } });
 * await cluster.waitFor(async () => (await api.get(namespace, 'web')).status?.phase === 'Running');
 * await cluster.stop();
 */
export function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return start(options);
}
