import { join } from 'node:path';
import { isOnByDefault } from '../../kube/api/feature-gates.ts';
import { run } from '../../lib/process/run.ts';
import { flushImages } from '../container-runtime/images/flush.ts';
import { KeyedBackoff } from '../container-runtime/util/backoff.ts';
import { DnsClientWriter } from '../dataplane/dns-clients.ts';
import { milliseconds } from './config/setting.ts';
import type { KubeletCore } from './core.ts';
import { ImageVolumes } from './images/image-volumes.ts';
import { ImageManager } from './images/manager.ts';
import { nodeLogins } from './images/node-logins.ts';
import { pullSecrets } from './images/pull-secrets.ts';
import type { NodeManagers } from './node-managers.ts';
import type { WorkerContext } from './pods/worker-context.ts';
import { ProbeManager, runProbe } from './probes/manager.ts';
import type { NodeMemory } from './runtime/container-resources.ts';
import { setUpDockerDns } from './runtime/docker-dns.ts';
import { Executor } from './runtime/executor.ts';
import { podIsolation } from './runtime/isolation.ts';
import { resizePod } from './runtime/resizer.ts';
import { runtimeHandler } from './runtime/runtime-class.ts';
import { Terminator } from './runtime/terminator.ts';
import { thermalThrottlePaths } from './runtime/thermal-paths.ts';
import { hostIdPool, UserNamespaces } from './runtime/user-namespaces.ts';
import { sharedCache } from './shared-image-cache.ts';
import { corruptionReporter } from './util/corrupted-checkpoint.ts';
import { systemMounter } from './volumes/util/mounter.ts';

const INITIAL_CRASH_BACKOFF_MS = 10_000;

/** Builds the managers that pod workers use to run pods. */
export async function createWorkerContext(core: KubeletCore, managers: NodeManagers): Promise<WorkerContext> {
  const { options, clock, log, recorder, cri, podsDir, cgroups, workers } = core;
  const { client, volumes, random = Math.random } = options;
  const { allocation, observer } = managers;
  const hostIPs = () => core.nodeIPs;
  const images = createImageManager(core, managers);
  const { snapshotter } = core.runtime;
  const imageVolumes = new ImageVolumes({ cri, images, mounter: systemMounter, snapshotter, podsDir });
  const terminator = new Terminator({ cri, recorder, clock, hostIPs, version: core.version });
  const dnsClients = new DnsClientWriter(options.dockerDns?.runDir ?? options.rootDir);
  const maxBackoff = milliseconds(options.config.crashLoopBackOff.maxContainerRestartPeriod);
  return {
    clock,
    log,
    recorder,
    hostIPs,
    cgroups,
    volumes,
    allocation,
    terminator,
    devices: managers.devices,
    cache: core.cache,
    metrics: core.metrics,
    tracer: options.tracer,
    support: core.support,
    statuses: core.statuses,
    executor: await createExecutor(core, managers, images, terminator, dnsClients),
    probes: new ProbeManager({
      run: runProbe(cri, clock, core.version),
      recorder,
      clock,
      random,
      metrics: core.metrics.probes,
      isPaused: options.isPaused,
      onChange: (uid) => workers.wake(uid),
    }),
    crashes: new KeyedBackoff(clock, Math.min(INITIAL_CRASH_BACKOFF_MS, maxBackoff), maxBackoff),
    runtimeHandler: (pod) => runtimeHandler(client, pod),
    admit: (pod, isRunning) => managers.admission.admit(pod, isRunning),
    networkPolicy: options.networkPolicy,
    networkError: () => observer.networkError(),
    cgroupError: () => cgroups.check(core.machine().milliCpu),
    mountImage: (pod, volume) => imageVolumes.mount(pod, volume),
    async unmount(uid) {
      dnsClients.removePod(uid);
      const mounted = await imageVolumes.mounted(uid);
      await volumes.unmount(uid);
      await imageVolumes.release(uid, mounted);
    },
    volumeResizes: (pod) =>
      isOnByDefault('InPlacePodVerticalScalingMemoryBackedVolumes', core.version.minor)
        ? volumes.memoryResizes(pod)
        : [],
    resize(pod, plan) {
      const onActuated = allocation.setActuated.bind(allocation);
      return resizePod({ cri, cgroups, volumes, cpus: managers.cpus, memory: nodeMemory(core), onActuated }, pod, plan);
    },
    onGone(uid) {
      images.forget(uid);
      managers.credentialProviders.forget(uid);
      core.metrics.forget(uid);
      workers.forget(uid);
    },
  };
}

function createImageManager(
  core: KubeletCore,
  { credentialProviders, emulation, pullRecords }: NodeManagers,
): ImageManager {
  const { options, cri, runtime, recorder, clock } = core;
  return new ImageManager({
    cri,
    recorder,
    clock,
    pullRecords,
    providers: {
      credentialsFor: async (pod, image) => [
        ...nodeLogins(options.loginsFile, image, core.log),
        ...(await credentialProviders.credentialsFor(pod, image)),
      ],
    },
    emulated: emulation?.images,
    sharedCache: sharedCache(core),
    async progress() {
      const { transferProgress } = await import('../container-runtime/containerd/transfer-progress.ts');
      return await transferProgress(runtime.socket, runtime.snapshotter);
    },
    onPulled: () => 'dataDir' in options.runtime && flushImages(options.runtime.dataDir),
    parallel: options.config.serializeImagePulls ? 1 : options.config.maxParallelImagePulls,
    pullSecrets: (pod) => pullSecrets(options.client, recorder, pod),
  });
}

async function createExecutor(
  core: KubeletCore,
  { cpus, devices }: NodeManagers,
  images: ImageManager,
  terminator: Terminator,
  clients: DnsClientWriter,
): Promise<Executor> {
  const { options, cri, recorder, clock, podsDir } = core;
  const userNamespaces = new UserNamespaces(podsDir, hostIdPool, options.config.userNamespaces.idsPerPod);
  await userNamespaces.recover(cri, corruptionReporter(recorder, options.nodeName));
  const isolation = {
    support: core.support,
    allowUserNamespaces: core.runtime.allowUserNamespaces,
    seccompDir: join(options.rootDir, 'seccomp'),
    seccompDefault: options.config.seccompDefault,
    maskedHostPaths: thermalThrottlePaths(),
    userNamespaces,
  };
  const hasAllPorts = options.dockerDns?.hasAllPorts ?? false;
  const dockerDns = { cri, recorder, clients, clusterDns: options.clusterDns, hasAllPorts, run };
  return new Executor({
    version: core.version,
    cri,
    images,
    recorder,
    clock,
    terminator,
    podsDir,
    networkPolicy: options.networkPolicy,
    podNetworkRefusal: options.podNetworkRefusal,
    setUpDockerDns: (pod, sandboxId, podIPs) => setUpDockerDns(dockerDns, pod, sandboxId, podIPs),
    settings: { ...options, defaultSysctls: options.config.defaultPodSysctls },
    resolveEnv: options.resolveEnv,
    deviceEdits: (pod, container, signal) => devices.containerEdits(pod, container, signal),
    prepareSandbox: core.runtime.prepareSandbox,
    isolation: (pod, handler) => podIsolation(isolation, pod, handler),
    runtimeHandler: (pod) => runtimeHandler(options.client, pod),
    hostIPs: () => core.nodeIPs,
    memory: () => nodeMemory(core),
    cpus,
    cgroupPath: (pod) => core.cgroups.path(pod),
  });
}

function nodeMemory({ machine, options, cgroups }: KubeletCore): NodeMemory {
  const { memoryBytes, swapBytes, hugePages } = machine();
  const maySwap = options.config.memorySwap.swapBehavior === 'LimitedSwap';
  const oomGroup = cgroups.isV2 && !options.config.singleProcessOOMKill;
  return { capacity: memoryBytes, swap: maySwap ? swapBytes : undefined, oomGroup, hugePages };
}
