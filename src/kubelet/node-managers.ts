import { Checkpoints } from './allocation/checkpoints.ts';
import { AllocationManager } from './allocation/manager.ts';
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
  return { allocation, garbage, eviction, observer, agent: createNodeAgent(core, observer, port) };
}

function createGarbageCollector(core: KubeletCore): GarbageCollector {
  const { cri, cache, clock, log, recorder, imageDir, workers } = core;
  return new GarbageCollector({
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
  { options, clock, log, recorder, cri, podsDir, imageDir, workers }: KubeletCore,
  allocation: AllocationManager,
  garbage: GarbageCollector,
): EvictionManager {
  return new EvictionManager({
    clock,
    log,
    recorder,
    node: nodeReference(options.nodeName),
    observe: () => observations(options.rootDir, imageDir),
    measure: (pods, disk) => measurePods({ cri, podsDir, logDir: options.logDir }, pods, disk),
    pods: () => workers.list().flatMap((worker) => (worker.evictable ? allocation.allocated(worker.pod) : [])),
    evict: (pod, message, disruption) => workers.get(podUid(pod))?.evict(message, disruption),
    isPresent: (uid) => workers.get(uid)?.active ?? false,
    reclaimDisk: () => garbage.reclaim(),
  });
}

function createNodeAgent(core: KubeletCore, observer: NodeObserver, port: number): NodeAgent {
  const { options, recorder, clock, log } = core;
  return new NodeAgent({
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
      taints: options.config.registerWithTaints,
      port,
      maxPods: options.config.maxPods,
      machine: core.machine(),
    }),
  });
}
