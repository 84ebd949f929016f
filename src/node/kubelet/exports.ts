// What other components may import from node/kubelet.
export { CertificateManager } from './certificate/manager.ts';
export { CGROUP_MOUNT } from './cgroups/cgroup-fs.ts';
export { podSlice } from './cgroups/open.ts';
export { requireCgroupControllers } from './cgroups/required-controllers.ts';
export { allFieldFlags, type KubeletFlags } from './config/flags.ts';
export { type LoadedKubeletConfig, loadKubeletConfig } from './config/load.ts';
export type { KubeletConfig } from './config/settings.ts';
export { podUid } from './container/pod.ts';
export { isStopped, type RuntimePod } from './container/state.ts';
export { loadProviders, type Provider } from './credential-providers/config.ts';
export { drainRuntime } from './drain.ts';
export { createEnvResolver } from './env/env.ts';
export { containerVariables } from './env/variables.ts';
export { configuredThresholds, thresholdAmount } from './eviction/thresholds.ts';
export { startKubelet } from './kubelet.ts';
export { allocatableResources } from './node/allocatable.ts';
export { protectFromOomKiller } from './node/host-checks.ts';
export { machineResources } from './node/machine.ts';
export { STANDARD_ROOT } from './plugins/standard-root.ts';
export { PluginWatcher } from './plugins/watcher.ts';
export { RuntimeCache } from './runtime/cache.ts';
export { checkRuntimeFlags } from './runtime/check-flags.ts';
export { connectRuntime, criReady, type RuntimeConnection, type RuntimeOptions } from './runtime/connect.ts';
export { STANDARD_LOG_DIR } from './runtime/log-links.ts';
export type { NetworkPolicyHooks } from './runtime/network-policy-hooks.ts';
export { parseHardLimits } from './runtime/process-limits.ts';
export { podLogDir } from './runtime/sandbox-config.ts';
export { Terminator, type TerminatorOptions } from './runtime/terminator.ts';
export { ServerAuth } from './server/auth.ts';
export { startHealthzServer } from './server/healthz.ts';
export { HttpError } from './server/http-error.ts';
export { zPageFeatures } from './server/inspect.ts';
export { createLimitedServer, defaultServerLimits } from './server/limits.ts';
export { createStreamsServer, type StreamsServerOptions } from './server/server.ts';
export { forwardConnection } from './server/spdy-port-forward.ts';
export { restoreInhibitDelay } from './shutdown/logind.ts';
export { runtimePodToStop } from './shutdown/runtime-pod.ts';
export { type PausedPods, type PodToStop, type StopObserver, stopInOrder } from './shutdown/stop-order.ts';
export { simulateCopiedNodes, whyCannotStart } from './simulated/copied-nodes.ts';
export { DELAY_FORM, parseDelay } from './simulated/delay.ts';
export { createPodSets } from './simulated/pod-sets.ts';
export { type SimulatedNodes, startSimulatedNodes } from './simulated/simulated-nodes.ts';
export { MAX_NODES, MAX_PODS, type NodeGroup, type PodStages, type Simulation } from './simulated/simulation.ts';
export type { PreparePod } from './static-pods/manifest.ts';
export { writeAtomically } from './volumes/atomic-writer.ts';
export { startCsi } from './volumes/csi/csi.ts';
export type { NodeInfo } from './volumes/csi/driver.ts';
export type {
  CompanionMount,
  GuardedUse,
  HostPathUse,
  NodePaths,
  PathAliases,
  PathGuard,
  PinUse,
} from './volumes/host-path.ts';
export { startImageOrderAgent } from './volumes/image-orders.ts';
export { localPathStorage, startLocalPathAgent } from './volumes/local-path.ts';
export { secretFiles } from './volumes/payload.ts';
export { volumeDir } from './volumes/pod-mounts.ts';
export { ensurePropagation, isInContainer } from './volumes/propagation.ts';
export { ensureSharedMount } from './volumes/shared-mount.ts';
export type { ContainerMount } from './volumes/types.ts';
export { systemMounter } from './volumes/util/mounter.ts';
export { createVolumeManager } from './volumes/volume-manager.ts';

export const loadKubeletReadSimulation = () => import('./simulated/read-simulation.ts');
export { nodeReference } from './util/node-reference.ts';
