import { apiservices } from '../../api/apiregistration/v1.gen.ts';
import { type Node, nodes, pods } from '../../api/core/v1.gen.ts';
import { isAlreadyExists } from '../../api/errors.ts';
import { nodes as nodeMetrics } from '../../api/metrics/v1beta1.gen.ts';
import { clusterroles } from '../../api/rbac/v1.gen.ts';
import { isSimulated, simulatedUsage } from '../../api/simulated-usage.ts';
import { meteredResources } from '../../apiserver/resource-metrics.ts';
import type { Resources } from '../../apiserver/resources/resource-table.ts';
import type { Client } from '../../client/client.ts';
import type { InformerFactory } from '../../client/informer.ts';
import { indexByNode, podsOn } from '../../client/node-pods.ts';
import type { NodeConnector } from '../../component-base/node-connector.ts';
import type { NodeUsage, Usage } from '../../component-base/resource-usage.ts';
import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import { askKubelet } from './kubelet.ts';
import { NodeMeter } from './node-meter.ts';

export interface MetricsOptions {
  readonly client: Client;
  readonly informers: InformerFactory;
  /** What the API server serves. */
  readonly resources: Resources;
  /** The way to kubelets; absent: all nodes are simulated. */
  readonly kubelets?: NodeConnector;
  readonly clock: Clock;
  readonly log: Logger;
}

const { group, version } = nodeMetrics;
const SIMULATED_WINDOW_MS = 1_000;

/**
 * Serves metrics.k8s.io, which `kubectl top` and autoscalers ask, as long as there are nodes to ask and no APIService says
 * that somebody else serves it: a metrics-server that is installed takes over, and this one comes back when it goes.
 * https://kubernetes.io/docs/tasks/debug/debug-cluster/resource-metrics-pipeline/
 */
export function startMetrics(options: MetricsOptions): { stop(): void } {
  const { client, resources, kubelets, clock, log } = options;
  const nodeInformer = options.informers.informer(nodes);
  const podInformer = indexByNode(options.informers.informer(pods));
  const serviceInformer = options.informers.informer(apiservices);
  const meters = new Map<string, NodeMeter>();
  const tellsUsage = (node: Node): boolean =>
    isSimulated(node) || (kubelets !== undefined && (node.status.daemonEndpoints?.kubeletEndpoint?.Port ?? 0) > 0);

  const meterOf = (name: string, kubelets: NodeConnector): NodeMeter => {
    const meter =
      meters.get(name) ??
      new NodeMeter(async () => askKubelet(await kubelets.kubeletFor(name), () => clock.now()), clock);
    meters.set(name, meter);
    return meter;
  };
  const simulated = (name: string): NodeUsage => {
    const used = podsOn(podInformer, name).flatMap((pod) => {
      if (pod.status.phase !== 'Running') return [];
      const { cpu, memory } = simulatedUsage(pod);
      const usage = usageNow(cpu, memory, clock.now());
      const containers = new Map(pod.spec.containers.map((container) => [container.name, usage] as const));
      return [[`${pod.metadata.namespace}/${pod.metadata.name}`, containers] as const];
    });
    const all = used.flatMap(([, containers]) => [...containers.values()]);
    const sum = (of: (usage: Usage) => number) => all.reduce((total, usage) => total + of(usage), 0);
    const node = { ...usageNow(0, 0, clock.now()), cpu: sum(({ cpu }) => cpu), memory: sum(({ memory }) => memory) };
    return { node, pods: new Map(used) };
  };

  const served = meteredResources({
    nodes: nodeInformer,
    pods: podInformer,
    now: () => clock.now(),
    async usageOf(name) {
      const node = nodeInformer.store.get('', name);
      if (!node || !tellsUsage(node)) return undefined;
      if (isSimulated(node) || !kubelets) return simulated(name);
      try {
        return await meterOf(name, kubelets).usage();
      } catch (error) {
        log.debug({ err: error, node: name }, 'a node does not say what it uses');
        return undefined;
      }
    },
  });

  let serving = false;
  const decide = () => {
    const taken = serviceInformer.store.get('', `${version}.${group}`) !== undefined;
    const serve = !taken && nodeInformer.store.list().some(tellsUsage);
    if (serve === serving) return;
    serving = serve;
    for (const resource of served) {
      if (serve) resources.add(resource);
      else resources.remove(group, version, resource.data.resource);
    }
    if (serve) {
      ensureReaders(client).catch((error: unknown) => log.warn({ err: error }, 'cannot say who may read metrics'));
    }
  };
  /** Of thousands of nodes only the first one and the last one matter. */
  const look = (node: Node) => {
    if (!serving && tellsUsage(node)) decide();
  };
  const handlers = [
    serviceInformer.addHandler({ onAdd: decide, onDelete: decide }),
    nodeInformer.addHandler({
      onAdd: look,
      onUpdate: (_, node) => look(node),
      onDelete(node) {
        meters.delete(node.metadata.name);
        if (serving && tellsUsage(node)) decide();
      },
    }),
  ];
  return {
    stop() {
      for (const remove of handlers) remove();
    },
  };
}

const usageNow = (cores: number, memory: number, time: number): Usage => ({
  cpu: Math.round(cores * 1e9),
  memory: Math.round(memory),
  time,
  window: SIMULATED_WINDOW_MS,
});

/** Who may see what is in a namespace may see what it uses. */
async function ensureReaders(client: Client): Promise<void> {
  const to = (role: string) => [`rbac.authorization.k8s.io/aggregate-to-${role}`, 'true'];
  try {
    await client.resource(clusterroles).create('', {
      metadata: { name: 'skiff:metrics-reader', labels: Object.fromEntries(['view', 'edit', 'admin'].map(to)) },
      rules: [{ apiGroups: [group], resources: ['pods', 'nodes'], verbs: ['get', 'list'] }],
    });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}
