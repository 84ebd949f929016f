import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Node, nodes, type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { Informer } from '../../kube/client/informer.ts';
import { createEventRecorder, type EventRecorder } from '../../kube/client/recorder.ts';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { makeDirectory } from '../../lib/fs/make-directory.ts';
import { baselineMinor } from '../../lib/kubernetes-version.ts';
import type { Logger } from '../../lib/log.ts';
import { checkResolvConf } from '../../lib/net/host-resolvers.ts';
import { familyOf } from '../../lib/net/ip.ts';
import type { CriClient } from '../container-runtime/cri/client.ts';
import { openPodCgroups, podSlice } from './cgroups/open.ts';
import type { PodCgroups } from './cgroups/pod-cgroups.ts';
import { podUid } from './container/pod.ts';
import { writablePodFiles } from './container/pod-files.ts';
import type { RuntimePod } from './container/state.ts';
import { mirrorOf } from './container/static-pod.ts';
import { LayerGuard } from './images/layer-guard.ts';
import { KubeletMetrics } from './metrics/kubelet-metrics.ts';
import { followMachineResources, type MachineResources } from './node/machine.ts';
import type { KubeletOptions } from './options.ts';
import { StatusManager } from './pods/status-manager.ts';
import { PodWorkers } from './pods/workers.ts';
import { RuntimeCache } from './runtime/cache.ts';
import { connectRuntime, type RuntimeConnection } from './runtime/connect.ts';
import { LogLinks } from './runtime/log-links.ts';
import { findMissedOomKills } from './runtime/oom-kills.ts';
import { podLogDir } from './runtime/sandbox-config.ts';
import { type ClusterVersion, detectNodeSupport, type NodeSupport } from './support/node-support.ts';
import { sysctlAllowlist } from './support/sysctls.ts';
import { corruptionReporter } from './util/corrupted-checkpoint.ts';
import { ensureSharedMount } from './volumes/shared-mount.ts';

/** The connections, caches and directories that all parts of the kubelet share. */
export interface KubeletCore {
  readonly options: KubeletOptions;
  readonly clock: Clock;
  readonly log: Logger;
  readonly recorder: EventRecorder;
  readonly metrics: KubeletMetrics;
  readonly support: NodeSupport;
  readonly podsDir: string;
  /** A directory on the filesystem that holds images. */
  readonly imageDir: string;
  /** containerd's root directory. For an external runtime, the parent of its snapshotter's directory. */
  readonly containerdRoot: string;
  /** See `writablePodFiles`. */
  readonly writableFiles: (pod: Pod) => readonly string[];
  readonly runtime: RuntimeConnection;
  readonly cri: CriClient;
  readonly cache: RuntimeCache;
  readonly cgroups: PodCgroups;
  /** Pods bound to this node. */
  readonly podInformer: Informer<Pod>;
  /** This node only. */
  readonly nodeInformer: Informer<Node>;
  readonly workers: PodWorkers;
  readonly statuses: StatusManager;
  readonly machine: () => MachineResources;
  readonly version: ClusterVersion;
  /** Follows the host's addresses. */
  nodeIPs: readonly string[];
}

/** Prepares the directories and connects to the container runtime. Informers and caches are not started yet. */
export async function createCore(options: KubeletOptions, manager: ComponentManager): Promise<KubeletCore> {
  const { client, clock, nodeName, rootDir, logDir, random } = options;
  const log = options.log.child({ component: 'kubelet' });
  const sysctls = sysctlAllowlist(options.config.allowedUnsafeSysctls);
  if (options.resolvConf) checkResolvConf(options.resolvConf);
  const podsDir = join(rootDir, 'pods');
  for (const dir of [podsDir, logDir]) await makeDirectory(dir, 0o750);
  await ensureSharedMount(rootDir).catch((error: unknown) =>
    log.warn(`mount propagation is unavailable: ${messageOf(error)}`),
  );

  const { cgroupRoot } = options;
  const cgroupDriver = options.config.cgroupDriver || undefined;
  const runtimeOptions =
    'dataDir' in options.runtime ? { ...options.runtime, slice: podSlice(cgroupRoot, cgroupDriver) } : options.runtime;
  const runtime = options.runtimeConnection ?? (await connectRuntime(runtimeOptions, clock, log));
  if (!options.runtimeConnection) manager.defer('container runtime', () => runtime.close());
  const recorder = createEventRecorder({ client, component: 'kubelet', host: nodeName, clock, log, random });
  manager.add('event recorder', recorder);

  const metrics = new KubeletMetrics(clock);
  runtime.cri.onCall = (method, ms, failed) => metrics.runtimeCall(method, ms, failed);
  runtime.cri.tracer = options.tracer;
  const workers = new PodWorkers();
  // A runtime that Skiff did not start may also hold another kubelet's pods.
  const isOwn = (pod: RuntimePod) =>
    runtime.containerd !== undefined || existsSync(podLogDir(logDir, { metadata: pod }));
  const dependencies = { clock, log, random };
  const podInformer = new Informer(client.resource(pods), { fieldSelector: `spec.nodeName=${nodeName}` }, dependencies);
  const cgroups = openPodCgroups(cgroupRoot, cgroupDriver, runtime, log, {
    ...options.config.memorySwap,
    pids: Math.max(0, options.config.podPidsLimit),
  });
  const oomKills = {
    podsDir,
    killsInRemovedCgroups: (uid: string) => cgroups.killsInRemovedCgroups(uid),
    reportCorruption: corruptionReporter(recorder, nodeName),
  };
  const { logLinksDir } = options;
  if (logLinksDir) await makeDirectory(logLinksDir, 0o755);
  const logLinks = logLinksDir ? new LogLinks({ dir: logLinksDir, logDir, log }) : undefined;
  const layers = runtime.containerd && new LayerGuard({ cri: runtime.cri, clock, log });
  const cache: RuntimeCache = new RuntimeCache({
    primaryFamily: familyOf(options.nodeIPs[0] ?? ''),
    cri: runtime.cri,
    clock,
    log,
    onChange: (uid) => workers.wake(uid),
    onRead(before, after) {
      logLinks?.update(before, after);
      layers?.observe(before?.containers, after?.containers);
    },
    onRelist: (startedAt) => {
      logLinks?.sync(cache.pods());
      metrics.relisted(startedAt);
      runtime.recovery?.observe();
    },
    isOwn,
    recovery: runtime.recovery,
    missedOomKills: cgroups.isV2 ? (uid, exits) => findMissedOomKills(oomKills, uid, exits) : undefined,
  });
  const imageDir = 'dataDir' in options.runtime ? options.runtime.dataDir : ((await imageFsOf(runtime.cri)) ?? rootDir);
  const containerdRoot = 'dataDir' in options.runtime ? join(imageDir, 'root') : dirname(imageDir);
  const version = { minor: baselineMinor, isKnown: false };
  return {
    options,
    clock,
    log,
    recorder,
    metrics,
    support: await detectNodeSupport(sysctls, version, runtime),
    podsDir,
    imageDir,
    containerdRoot,
    writableFiles: (pod) =>
      writablePodFiles({ podsDir, containerdRoot }, podUid(pod), cache.get(podUid(pod))?.sandboxes ?? []),
    runtime,
    cri: runtime.cri,
    cache,
    cgroups,
    podInformer,
    nodeInformer: new Informer(client.resource(nodes), { fieldSelector: `metadata.name=${nodeName}` }, dependencies),
    workers,
    statuses: new StatusManager(client, clock, log, (pod) => mirrorOf(pod, podInformer.store)),
    machine: followMachineResources(rootDir, clock),
    version,
    nodeIPs: options.nodeIPs,
  };
}

/** Undefined if the runtime does not say, or the agent cannot see that directory. */
async function imageFsOf(cri: CriClient): Promise<string | undefined> {
  const [filesystem] = await cri.imageFsInfo().catch(() => []);
  const dir = filesystem?.fsId?.mountpoint;
  return dir && existsSync(dir) ? dir : undefined;
}
