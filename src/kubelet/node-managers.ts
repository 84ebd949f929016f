import { nodes, type Pod } from '../api/core/v1.gen.ts';
import { Checkpoints } from './allocation/checkpoints.ts';
import { AllocationManager } from './allocation/manager.ts';
import { PodAdmission } from './allocation/pod-admission.ts';
import { podUid } from './container/pod.ts';
import type { KubeletCore } from './core.ts';
import { EvictionManager } from './eviction/manager.ts';
import { measurePods } from './eviction/usage.ts';
import { GarbageCollector } from './gc.ts';
import { observations } from './node/machine.ts';
import { NodeAgent } from './node/node-agent.ts';
import { NodeObserver } from './node/node-observer.ts';
import { nodeReference } from './node/node-status.ts';

const DEFAULT_PORT = 10250;

/** The managers that act on the node as a whole. */
export interface NodeManagers {
  readonly allocation: AllocationManager;
  readonly admission: PodAdmission;
  readonly garbage: GarbageCollector;
  readonly eviction: EvictionManager;
  readonly observer: NodeObserver;
  readonly agent: NodeAgent;
}

/** `port` is the kubelet server's, which the Node advertises. Nothing is started. */
export async function createNodeManagers(core: KubeletCore, port = DEFAULT_PORT): Promise<NodeManagers> {
  const { options, clock, recorder, cri, workers, statuses } = core;
  const checkpoints = new Checkpoints(core.podsDir, core.log);
  const allocation = new AllocationManager({
    clock,
    recorder,
    checkpoints,
    restored: await checkpoints.load(),
    activePods: () => workers.activePods().map((pod) => statuses.current(pod)),
    node: () => core.nodeInformer.store.get('', options.nodeName),
    pressure: (pod) => eviction.refuses(pod),
    onChange: (uid) => workers.wake(uid),
  });
  const garbage = createGarbageCollector(core);
  const eviction: EvictionManager = createEvictionManager(core, allocation, garbage);
  const observer = new NodeObserver({
    cri,
    clock,
    eviction,
    runtimeVersion: core.runtime.version,
    cgroupError: () => core.cgroups.check(core.machine().milliCpu),
    onNetworkChange: () => workers.wakeAll(),
  });
  const admission = createAdmission(core, allocation);
  return { allocation, admission, garbage, eviction, observer, agent: createNodeAgent(core, observer, port) };
}

function createAdmission(core: KubeletCore, allocation: AllocationManager): PodAdmission {
  const { options, nodeInformer, workers, recorder, clock } = core;
  return new PodAdmission({
    allocation,
    recorder,
    clock,
    async node() {
      await nodeInformer.hasSynced;
      return nodeInformer.store.get('', options.nodeName);
    },
    freshNode: () => options.client.resource(nodes).get('', options.nodeName),
    worker: (uid) => workers.get(uid),
  });
}

function createGarbageCollector(core: KubeletCore): GarbageCollector {
  const { cri, cache, clock, log, recorder, imageDir, workers } = core;
  return new GarbageCollector({
    config: core.options.config,
    cri,
    cache,
    clock,
    log,
    recorder,
    node: nodeReference(core.options.nodeName),
    imageDir,
    imageStore: core.runtime.imageStore,
    imageVolumes: () =>
      workers.activePods().flatMap((pod) => (pod.spec.volumes ?? []).flatMap(({ image }) => image?.reference ?? [])),
  });
}

function createEvictionManager(
  { options, clock, log, recorder, cri, podsDir, imageDir, workers, cgroups }: KubeletCore,
  allocation: AllocationManager,
  garbage: GarbageCollector,
): EvictionManager {
  const usage = (pod?: Pod) => cgroups.usage(() => clock.now(), pod);
  const processes = async (pod: Pod) => (await usage(pod))?.processes ?? 0;
  return new EvictionManager({
    config: options.config,
    async podsMemory() {
      const { limitBytes, workingSetBytes = 0 } = (await usage())?.memory ?? {};
      return limitBytes ? { capacity: limitBytes, available: Math.max(0, limitBytes - workingSetBytes) } : undefined;
    },
    clock,
    log,
    recorder,
    node: nodeReference(options.nodeName),
    observe: () => observations(options.rootDir, imageDir),
    measure: (pods, disk) => measurePods({ cri, processes, podsDir, logDir: options.logDir }, pods, disk),
    pods: () => workers.list().flatMap((worker) => (worker.evictable ? allocation.allocated(worker.pod) : [])),
    evict: (pod, why) => workers.get(podUid(pod))?.terminate(why),
    isPresent: (uid) => workers.get(uid)?.active ?? false,
    reclaimDisk: () => garbage.reclaim(),
  });
}

function createNodeAgent(core: KubeletCore, observer: NodeObserver, port: number): NodeAgent {
  const { options, recorder, clock, log } = core;
  return new NodeAgent({
    config: options.config,
    client: options.client,
    nodeReader: options.nodeReader ?? options.client,
    informer: core.nodeInformer,
    recorder,
    clock,
    log,
    observe: () => observer.observe(),
    node: () => ({
      nodeName: options.nodeName,
      hostname: options.nodeName,
      addresses: core.nodeIPs,
      labels: options.nodeLabels ?? {},
      port,
      config: options.config,
      machine: core.machine(),
      runtime: core.runtime.features,
    }),
  });
}
