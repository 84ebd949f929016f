import { basename, join } from 'node:path';
import { nodes, type Pod, serviceaccounts } from '../../kube/api/core/v1.gen.ts';
import { readClusterMinor } from '../../kube/client/cluster-version.ts';
import { PULL_RECORDS_FILE } from '../container-runtime/images/saved-format.ts';
import { Checkpoints } from './allocation/checkpoints.ts';
import { AllocationManager } from './allocation/manager.ts';
import { PodAdmission } from './allocation/pod-admission.ts';
import { CgroupFs } from './cgroups/cgroup-fs.ts';
import { podUid } from './container/pod.ts';
import { isStaticPod } from './container/static-pod.ts';
import type { KubeletCore } from './core.ts';
import type { CpuManager } from './cpu-manager/manager.ts';
import { createCpuManager } from './create-cpu-manager.ts';
import { createDevices } from './create-devices.ts';
import { runPlugin } from './credential-providers/plugin.ts';
import { CredentialProviders } from './credential-providers/providers.ts';
import type { NodeDevices } from './devices/node-devices.ts';
import { type Emulation, findEmulation } from './emulation.ts';
import { EvictionManager } from './eviction/manager.ts';
import { measurePods } from './eviction/usage.ts';
import { GarbageCollector } from './gc.ts';
import { PullRecords } from './images/pull-records.ts';
import { verificationPolicy } from './images/verification-policy.ts';
import { AllocatableEnforcer } from './node/allocatable-enforcer.ts';
import { observations, pidCapacity } from './node/machine.ts';
import { NodeAgent } from './node/node-agent.ts';
import { NodeObserver } from './node/node-observer.ts';
import { trimSharedCache } from './shared-image-cache.ts';
import { Logind } from './shutdown/logind.ts';
import { ShutdownManager } from './shutdown/manager.ts';
import { shutdownStages } from './shutdown/stages.ts';
import { terminateAndWait } from './shutdown/terminate-pod.ts';
import { corruptionReporter } from './util/corrupted-checkpoint.ts';
import { nodeReference } from './util/node-reference.ts';
import { ServiceAccountTokens } from './volumes/util/tokens.ts';

const DEFAULT_PORT = 10250;
/** How long a static pod waits to learn of the Node and its other pods. */
const API_WAIT_MS = 2_000;

/** The managers that act on the node as a whole. */
export interface NodeManagers {
  readonly allocation: AllocationManager;
  readonly admission: PodAdmission;
  readonly cpus: CpuManager;
  readonly enforcer: AllocatableEnforcer;
  readonly credentialProviders: CredentialProviders;
  readonly devices: NodeDevices;
  readonly emulation: Emulation | undefined;
  readonly pullRecords: PullRecords;
  readonly garbage: GarbageCollector;
  readonly eviction: EvictionManager;
  readonly observer: NodeObserver;
  readonly shutdown: ShutdownManager;
  readonly agent: NodeAgent;
}

/** `port` is the kubelet server's, which the Node advertises. Nothing is started. */
export async function createNodeManagers(core: KubeletCore, port = DEFAULT_PORT): Promise<NodeManagers> {
  const { options, clock, recorder, cri, workers, statuses } = core;
  const shutdown = createShutdownManager(core, () => agent.wake());
  const checkpoints = new Checkpoints(core.podsDir, core.log);
  const cpus = createCpuManager(core);
  const enforcer = createEnforcer(core);
  core.cgroups.usesQuota = (uid) => cpus.usesQuota(uid);
  core.cgroups.onSetUp = () => enforcer.apply();
  const allocation = new AllocationManager({
    clock,
    recorder,
    checkpoints,
    restored: await checkpoints.load(corruptionReporter(recorder, options.nodeName)),
    activePods: () =>
      workers.list().flatMap((worker) => (worker.reservesResources ? statuses.current(worker.pod) : [])),
    node: () => core.nodeInformer.store.get('', options.nodeName),
    infeasible: (pod, granted) => cpus.resizeRefusal(pod, granted),
    pressure: (pod) => shutdown.refusal() ?? eviction.refuses(pod),
    onChange: (uid) => workers.wake(uid),
    onDeferred: (uid) => statuses.deferredAgain(uid),
    hasResizePreemption: () => core.version.minor >= 38,
  });
  const [pullRecords, emulation] = await Promise.all([openPullRecords(core), findEmulation(core)]);
  const garbage = createGarbageCollector(core, pullRecords);
  const eviction: EvictionManager = createEvictionManager(core, allocation, garbage, enforcer);
  const observer = new NodeObserver({
    cri,
    clock,
    eviction,
    runtimeVersion: core.runtime.version,
    cgroupError: () => core.cgroups.check(core.machine().milliCpu),
    isShuttingDown: () => shutdown.isShuttingDown,
    onNetworkChange: () => workers.wakeAll(),
  });
  const devices = await createDevices(core, cpus, () => agent.wake());
  const agent: NodeAgent = createNodeAgent(core, observer, devices, emulation, port);
  const admission = createAdmission(core, { allocation, cpus, agent });
  const credentialProviders = createCredentialProviders(core);
  return {
    allocation,
    admission,
    cpus,
    devices,
    enforcer,
    credentialProviders,
    emulation,
    pullRecords,
    garbage,
    eviction,
    observer,
    shutdown,
    agent,
  };
}

function createShutdownManager(core: KubeletCore, onChange: () => void): ShutdownManager {
  const { options, clock, log, recorder, workers } = core;
  return new ShutdownManager({
    stages: shutdownStages(options.config),
    host: new Logind(basename(options.cgroupRoot), { clock, log }),
    node: nodeReference(options.nodeName),
    pods: () => workers.activePods(),
    terminate: (pod, why) => terminateAndWait(core, options.volumes, pod, why),
    onChange,
    recorder,
    clock,
    log,
  });
}

function createAdmission(
  core: KubeletCore,
  { allocation, cpus, agent }: Pick<NodeManagers, 'allocation' | 'cpus' | 'agent'>,
): PodAdmission {
  const { options, nodeInformer, podInformer, workers, recorder, clock } = core;
  const registered = () => nodeInformer.store.get('', options.nodeName);
  return new PodAdmission({
    allocation,
    cpus,
    recorder,
    clock,
    async node(pod) {
      if (!isStaticPod(pod)) return nodeInformer.hasSynced.then(registered);
      await Promise.race([Promise.all([nodeInformer.hasSynced, podInformer.hasSynced]), clock.sleep(API_WAIT_MS)]);
      return registered() ?? agent.unregisteredNode();
    },
    freshNode: () => options.client.resource(nodes).get('', options.nodeName),
    worker: (uid) => workers.get(uid),
  });
}

function createEnforcer({ options, machine, cgroups, recorder, clock, log }: KubeletCore): AllocatableEnforcer {
  return new AllocatableEnforcer({
    config: options.config,
    nodeName: options.nodeName,
    capacity() {
      const { milliCpu, memoryBytes } = machine();
      return { milliCpu, memory: memoryBytes, pids: pidCapacity() };
    },
    limitPods: (values) => cgroups.limitAll(values),
    fs: new CgroupFs(log),
    recorder,
    clock,
    log,
  });
}

function createCredentialProviders({ options, recorder, clock, log }: KubeletCore): CredentialProviders {
  const { client, credentialProviders: providers = [], random = Math.random } = options;
  return new CredentialProviders({
    providers,
    run: runPlugin,
    serviceAccount: (namespace, name) => client.resource(serviceaccounts).get(namespace, name),
    tokens: new ServiceAccountTokens(client, clock, random),
    recorder,
    clock,
    log,
  });
}

function openPullRecords({ options, cri, runtime, recorder, log }: KubeletCore): Promise<PullRecords> {
  return PullRecords.open({
    file: join(options.rootDir, PULL_RECORDS_FILE),
    cri,
    store: runtime.imageStore,
    policy: verificationPolicy(options.config),
    log,
    reportCorruption: corruptionReporter(recorder, options.nodeName),
  });
}

function createGarbageCollector(core: KubeletCore, pullRecords: PullRecords): GarbageCollector {
  const { cri, cache, clock, log, recorder, imageDir, workers } = core;
  return new GarbageCollector({
    tracer: core.options.tracer,
    config: core.options.config,
    cri,
    cache,
    clock,
    log,
    recorder,
    node: nodeReference(core.options.nodeName),
    imageDir,
    imageStore: core.runtime.imageStore,
    trimSharedCache: () => trimSharedCache(core),
    ownImages: core.runtime.containerd ? undefined : pullRecords,
    podsDir: core.podsDir,
    activePods: () => workers.activePods(),
  });
}

function createEvictionManager(
  {
    options,
    clock,
    log,
    metrics,
    recorder,
    cri,
    podsDir,
    imageDir,
    workers,
    cgroups,
    version,
    writableFiles,
  }: KubeletCore,
  allocation: AllocationManager,
  garbage: GarbageCollector,
  enforcer: AllocatableEnforcer,
): EvictionManager {
  const usage = (pod?: Pod) => cgroups.usage(() => clock.now(), pod);
  const processes = async (pod: Pod) => (await usage(pod))?.processes ?? 0;
  return new EvictionManager({
    version,
    config: options.config,
    async podsMemory() {
      const capacity = enforcer.podLimits().memory;
      const used = capacity && (await usage())?.memory.workingSetBytes;
      return capacity && used ? { capacity, available: Math.max(0, capacity - used) } : undefined;
    },
    clock,
    log,
    recorder,
    metrics,
    node: nodeReference(options.nodeName),
    observe: () => observations(options.rootDir, imageDir),
    measure: (pods, disk) =>
      measurePods({ cri, processes, writableFiles, podsDir, logDir: options.logDir }, pods, disk),
    pods: () => workers.list().flatMap((worker) => (worker.evictable ? allocation.allocated(worker.pod) : [])),
    evict: (pod, why) => workers.get(podUid(pod))?.terminate(why),
    isPresent: (uid) => workers.get(uid)?.active ?? false,
    reclaimDisk: () => garbage.reclaim(),
  });
}

function createNodeAgent(
  core: KubeletCore,
  observer: NodeObserver,
  devices: NodeDevices,
  emulation: Emulation | undefined,
  port: number,
): NodeAgent {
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
    async readVersion() {
      const before = core.version.minor;
      core.version.minor = await readClusterMinor(options.client);
      core.version.isKnown = true;
      if (core.version.minor !== before) core.workers.wakeAll();
    },
    node: () => ({
      minor: core.version.minor,
      nodeName: options.nodeName,
      hostname: options.nodeName,
      addresses: core.nodeIPs,
      labels: { ...emulation?.nodeLabels, ...options.nodeLabels },
      externalIPs: options.externalIPs,
      port,
      config: options.config,
      machine: core.machine(),
      runtime: core.runtime.features,
      devices: devices.nodeResources(),
    }),
  });
}
