/** For tests: a configured scheduler over an in-memory API server, with a fake clock. */

import { apiVersion } from '../../src/control-plane/scheduler/config/configuration.ts';
import { parseSchedulerConfiguration } from '../../src/control-plane/scheduler/config/read.ts';
import { type SchedulerOptions, startScheduler } from '../../src/control-plane/scheduler/scheduler.ts';
import { nodes, type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../src/kube/api/machinery/resource.ts';
import { baselineMinor } from '../../src/lib/kubernetes-version.ts';
import { Registry } from '../../src/lib/metrics.ts';
import { testClusterAt } from './controller-cluster.ts';

/** The text of a KubeSchedulerConfiguration with these fields. */
export const configurationText = (fields: object): string =>
  JSON.stringify({ apiVersion, kind: 'KubeSchedulerConfiguration', ...fields });

/** `cpus` has each node's CPU count, by name. */
export async function testScheduler(
  fields: object,
  cpus: Readonly<Record<string, number>>,
  more: Partial<SchedulerOptions> = {},
) {
  const configuration = parseSchedulerConfiguration(configurationText(fields));
  const metrics = new Registry();
  const cluster = await testClusterAt(more.minor ?? baselineMinor, (context) =>
    startScheduler({ ...context, configuration, metrics, ...more }),
  );
  const addNode = (name: string, cpu: number) =>
    cluster.create(nodes, {
      metadata: { name },
      status: { allocatable: { cpu: `${cpu}`, memory: '8Gi', pods: '110' } },
    });
  for (const [name, cpu] of Object.entries(cpus)) await addNode(name, cpu);
  return Object.assign(cluster, {
    configuration,
    metrics,
    addNode,
    /** Creates a pod that requests one CPU, plus `limits`. */
    addPod: (name: string, spec: Draft<Pod['spec']> = {}, limits: Readonly<Record<string, string>> = {}) =>
      cluster.create(pods, {
        metadata: { name },
        spec: { containers: [{ name: 'c', image: 'i', resources: { limits: { cpu: '1', ...limits } } }], ...spec },
      }),
    /** The pod's node, else "reason: message" of its condition, else undefined. */
    async outcome(name: string): Promise<string | undefined> {
      const { spec, status } = await cluster.get(pods, name);
      const condition = status.conditions?.find(({ type }) => type === 'PodScheduled');
      return spec.nodeName ?? (condition && `${condition.reason}: ${condition.message}`);
    },
    [Symbol.asyncDispose]: () => cluster.stop(),
  });
}
