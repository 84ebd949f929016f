import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { nodes, type Pod, pods } from '../api/core/v1.gen.ts';
import { Informer } from '../client/informer.ts';
import { createEventRecorder } from '../client/recorder.ts';
import { messageOf } from '../utils/message-of.ts';
import type { Refusal } from './allocation/admission.ts';
import { Checkpoints } from './allocation/checkpoints.ts';
import { AllocationManager } from './allocation/manager.ts';
import { createBackend } from './backend.ts';
import { KeyedBackoff } from './backoff.ts';
import { PodCgroups } from './cgroups.ts';
import { watchClockJumps } from './clock-jumps.ts';
import { connectRuntime } from './containerd/connect.ts';
import type { Containerd } from './containerd/containerd.ts';
import { CriClient } from './cri/client.ts';
import { drainRuntime } from './drain.ts';
import { EvictionManager } from './eviction/manager.ts';
import { measurePods } from './eviction/usage.ts';
import { GarbageCollector } from './gc.ts';
import { ImageVolumes } from './images/image-volumes.ts';
import { ImageManager } from './images/manager.ts';
import { PullRecords } from './images/pull-records.ts';
import { pullSecrets } from './images/pull-secrets.ts';
import { followMachineResources, observations } from './node/machine.ts';
import { NodeAgent } from './node/node-agent.ts';
import { NodeObserver } from './node/node-observer.ts';
import { nodeReference } from './node/node-status.ts';
import type { KubeletOptions } from './options.ts';
import { podUid } from './pods/pod.ts';
import { StatusManager } from './pods/status-manager.ts';
import type { WorkerContext } from './pods/worker-context.ts';
import { PodWorkers } from './pods/workers.ts';
import { ProbeManager, runProbe } from './probes/manager.ts';
import { RuntimeCache } from './runtime/cache.ts';
import { Executor } from './runtime/executor.ts';
import { checkResolvConf } from './runtime/host-resolvers.ts';
import { resizePod } from './runtime/resizer.ts';
import { startResolvConfSync } from './runtime/resolv-conf-sync.ts';
import { runtimeHandler } from './runtime/runtime-class.ts';
import { podLogDir } from './runtime/sandbox-config.ts';
import type { RuntimePod } from './runtime/state.ts';
import { Terminator } from './runtime/terminator.ts';
import type { KubeletBackend } from './server/types.ts';
import { detectNodeSupport } from './support/node-support.ts';
import { systemMounter } from './volumes/mounter.ts';
import { ensureSharedMount } from './volumes/shared-mount.ts';

export type { KubeletOptions };

export interface Kubelet {
  readonly backend: KubeletBackend;
  /** Set when the kubelet started the runtime. */
  readonly containerd: Containerd | undefined;
  /** Where the runtime listens, for `loadImage`. */
  readonly socket: string;
  /** The node's addresses changed: updates the Node, pod statuses and probes. */
  setNodeIPs(nodeIPs: readonly string[]): void;
  /** The interface with this pod IP is gone: recreates the sandbox if it still runs. */
  podLinkLost(address: string): void;
  /** Lets go of everything; containers and containerd run on. */
  stop(): Promise<void>;
  /** Ends every pod that the runtime has of this node and takes its remains away; the API is not told. Call after `stop`. */
  drainAll(graceSeconds: number): Promise<void>;
}

const KUBELET_PORT = 10250;
const CRASH_BACKOFF = 10_000;
const LONGEST_CRASH_BACKOFF = 300_000;

/**
 * The node agent. Resolves when containerd answers, the pods that run have been taken over, and the node is being
 * registered; rejects with an Error for people when there is no runtime.
 */
export async function startKubelet(options: KubeletOptions): Promise<Kubelet> {
  const { client, clock, nodeName, rootDir, logDir, resolveEnv, volumes, random = Math.random } = options;
  const log = options.log.child({ component: 'kubelet' });
  let { nodeIPs } = options;
  const support = await detectNodeSupport(options.allowedUnsafeSysctls ?? []);
  if (options.resolvConf) checkResolvConf(options.resolvConf);
  const podsDir = join(rootDir, 'pods');
  for (const dir of [podsDir, logDir]) await mkdir(dir, { recursive: true, mode: 0o750 });
  await ensureSharedMount(rootDir).catch((error: unknown) =>
    log.warn(`mount propagation is unavailable: ${messageOf(error)}`),
  );

  const runtime = await connectRuntime(options.runtime, clock, log);
  const { containerd, socket, cri, imageStore, version, snapshotter } = runtime;

  const machine = followMachineResources(rootDir);
  const cgroups = new PodCgroups(options.cgroupRoot, log);
  const cgroupError = () => cgroups.check(machine().milliCpu);
  const recorder = createEventRecorder({ client, component: 'kubelet', host: nodeName, clock, log, random });
  const informer = new Informer(
    client.resource(pods),
    { fieldSelector: `spec.nodeName=${nodeName}` },
    { clock, log, random },
  );
  const ownNode = new Informer(
    client.resource(nodes),
    { fieldSelector: `metadata.name=${nodeName}` },
    { clock, log, random },
  );
  const workers = new PodWorkers();
  const wake = (uid: string) => workers.wake(uid);
  // A runtime that Skiff did not start may also hold another kubelet's pods.
  const isOwn = (pod: RuntimePod) => containerd !== undefined || existsSync(podLogDir(logDir, { metadata: pod }));
  const cache = new RuntimeCache({ cri, clock, log, onChange: wake, isOwn });
  const statuses = new StatusManager(client, clock, log);
  const probes = new ProbeManager({ run: runProbe(cri), recorder, clock, random, onChange: wake });
  const pullRecords = await PullRecords.open({ file: join(rootDir, 'image-pulls.json'), cri, store: imageStore, log });
  const images = new ImageManager({
    cri,
    pullRecords,
    recorder,
    clock,
    pullSecrets: (pod) => pullSecrets(client, recorder, pod),
  });
  const imageVolumes = new ImageVolumes({
    cri,
    images,
    mounter: systemMounter,
    snapshotter,
    podsDir,
  });
  const unmount = async (uid: string) => {
    const images = await imageVolumes.mounted(uid);
    await volumes.unmount(uid);
    await imageVolumes.release(uid, images);
  };
  const terminator = new Terminator({ cri, recorder, clock, hostIPs: () => nodeIPs });
  const executor = new Executor({
    cri,
    images,
    recorder,
    resolveEnv,
    clock,
    terminator,
    ensureSandboxImage: runtime.ensureSandboxImage,
    settings: options,
    seccompDir: join(rootDir, 'seccomp'),
    runtimeHandler: (pod) => runtimeHandler(client, pod),
    podsDir,
    hostIPs: () => nodeIPs,
    memoryCapacity: machine().memoryBytes,
    cgroupPath: (pod) => cgroups.path(pod),
  });

  const backend = createBackend({ nodeName, cri, logDir, podsDir, workers, informer, statuses, cache, cgroups, clock });
  const server = await options.startServer?.(backend);

  const imageDir = 'dataDir' in options.runtime ? options.runtime.dataDir : rootDir;
  const eviction: EvictionManager = new EvictionManager({
    clock,
    log,
    recorder,
    node: nodeReference(nodeName),
    observe: () => observations(rootDir, imageDir),
    measure: (pods, disk) => measurePods({ cri, podsDir, logDir }, pods, disk),
    pods: () =>
      workers
        .list()
        .filter((w) => w.evictable)
        .map((w) => allocation.allocated(w.pod)),
    evict: (pod, message, disruption) => workers.get(podUid(pod))?.evict(message, disruption),
    isPresent: (uid) => workers.get(uid)?.active ?? false,
    reclaimDisk: () => garbage.reclaim(),
  });
  const observer = new NodeObserver({
    cri,
    clock,
    eviction,
    runtimeVersion: version,
    cgroupError,
    onNetworkChange: () => workers.wakeAll(),
  });
  const agent = new NodeAgent({
    client,
    nodeReader: options.nodeReader ?? client,
    informer: ownNode,
    recorder,
    clock,
    log,
    observe: () => observer.observe(),
    node: () => ({
      nodeName,
      hostname: nodeName,
      addresses: nodeIPs,
      labels: options.nodeLabels ?? {},
      taints: options.nodeTaints ?? [],
      port: server?.port ?? KUBELET_PORT,
      maxPods: options.maxPods ?? 110,
      machine: machine(),
    }),
  });
  const checkpoints = new Checkpoints(podsDir, log);
  const allocation = new AllocationManager({
    clock,
    recorder,
    checkpoints,
    restored: await checkpoints.load(),
    activePods: () => workers.activePods().map((pod) => statuses.current(pod)),
    node: () => ownNode.store.get('', nodeName),
    pressure: (pod) => eviction.refuses(pod),
    onChange: wake,
  });
  const context: WorkerContext = {
    cache,
    executor,
    support,
    runtimeHandler: (pod) => runtimeHandler(client, pod),
    terminator,
    probes,
    statuses,
    volumes,
    mountImage: (pod, volume) => imageVolumes.mount(pod, volume),
    unmount,
    cgroups,
    allocation,
    admit,
    resize: (pod, plan) =>
      resizePod(
        {
          cri,
          cgroups,
          memoryCapacity: machine().memoryBytes,
          onActuated: (uid, container, amounts) => allocation.setActuated(uid, container, amounts),
        },
        pod,
        plan,
      ),
    crashes: new KeyedBackoff(clock, CRASH_BACKOFF, LONGEST_CRASH_BACKOFF),
    recorder,
    clock,
    log,
    hostIPs: () => nodeIPs,
    networkError: () => observer.networkError(),
    cgroupError,
    onGone: (uid) => {
      images.forget(uid);
      workers.forget(uid);
    },
  };
  const garbage = new GarbageCollector({
    cri,
    cache,
    clock,
    log,
    recorder,
    node: nodeReference(nodeName),
    imageDir,
    imageStore,
    imageVolumes: () =>
      workers
        .activePods()
        .flatMap((pod) => (pod.spec.volumes ?? []).map((v) => v.image?.reference))
        .filter((reference) => reference !== undefined),
  });

  async function admit(pod: Pod, runs: boolean): Promise<Refusal | undefined> {
    await ownNode.hasSynced;
    if (runs) allocation.adopt(pod);
    const refusal = allocation.admit(pod);
    if (refusal?.reason !== 'NodeAffinity' && refusal?.reason !== 'InvalidNodeInfo') return refusal;
    // The node's labels may be newer than what has come of them.
    return allocation.admit(pod, await client.resource(nodes).get('', nodeName));
  }

  await cache.start();
  agent.start();
  ownNode.start();
  informer.start();
  workers.follow(informer, context).catch((error: unknown) => {
    if (!stopped) log.error({ err: error }, 'cannot clean up after an earlier agent');
  });
  garbage.start();
  eviction.start();
  const resolvConfs =
    containerd &&
    startResolvConfSync({
      settings: options,
      podsDir,
      containerdDir: imageDir,
      pods: () => workers.activePods(),
      sandbox: backend.sandbox,
      clock,
      log,
    });
  const jumps = watchClockJumps(clock, () => {
    agent.wake();
    volumes.refresh();
    workers.wakeAll();
  });

  let stopped = false;
  return {
    backend,
    containerd,
    socket,
    setNodeIPs(changed) {
      nodeIPs = changed;
      agent.wake();
      workers.wakeAll();
    },
    podLinkLost: (address) => cache.markDisconnected(address),
    async stop() {
      if (stopped) return;
      stopped = true;
      for (const part of [informer, ownNode, allocation, agent, garbage, eviction, probes, cache, jumps]) part.stop();
      resolvConfs?.stop();
      await Promise.all(workers.list().map((worker) => worker.stop()));
      statuses.stop();
      await server?.stop();
      await volumes.stop();
      await recorder.stop();
      runtime.close();
    },
    async drainAll(graceSeconds) {
      const own = new CriClient(socket);
      try {
        await drainRuntime(own, clock, graceSeconds, log);
      } finally {
        own.close();
      }
      for (const uid of await volumes.mountedPods()) await volumes.unmount(uid);
      await systemMounter.unmount(rootDir);
      await cgroups.tearDown();
    },
  };
}
