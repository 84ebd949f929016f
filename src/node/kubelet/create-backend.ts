import type { Pod } from '../../kube/api/core/v1.gen.ts';
import type { Informer } from '../../kube/client/informer.ts';
import type { Clock } from '../../lib/async/clock.ts';
import type { ContainerRef, KubeletBackend } from './backend/types.ts';
import type { PodCgroups } from './cgroups/pod-cgroups.ts';
import { podUid } from './container/pod.ts';
import type { RuntimePod } from './container/state.ts';
import { mirroredBy, mirroredUid } from './container/static-pod.ts';
import type { StatusManager } from './pods/status-manager.ts';
import type { PodWorkers } from './pods/workers.ts';
import type { RuntimeCache } from './runtime/cache.ts';
import type { VolumeManager } from './volumes/types.ts';

interface BackendOptions
  extends Pick<KubeletBackend, 'nodeName' | 'cri' | 'logDir' | 'podsDir' | 'metrics' | 'version' | 'writableFiles'> {
  readonly workers: PodWorkers;
  readonly informer: Informer<Pod>;
  readonly statuses: StatusManager;
  readonly cache: RuntimeCache;
  readonly cgroups: PodCgroups;
  readonly volumes: Pick<VolumeManager, 'usage'>;
  readonly clock: Clock;
}

/** The kubelet as its HTTPS server sees it. */
export function createBackend(options: BackendOptions): KubeletBackend {
  const { nodeName, cri, logDir, podsDir, workers, informer, statuses, cache, cgroups, clock } = options;
  return {
    nodeName,
    cri,
    logDir,
    podsDir,
    metrics: options.metrics,
    version: options.version,
    writableFiles: options.writableFiles,
    pods: () => workers.list().map((w) => statuses.current(w.pod)),
    runtimePods: () => cache.pods(),
    pod: (namespace, name) => {
      const stored = informer.store.get(namespace, name);
      const staticUid = stored && mirroredUid(stored);
      const pod = staticUid ? mirroredBy(stored, workers.get(staticUid)?.pod) : stored;
      return pod && statuses.current(pod);
    },
    container: (pod, name, previous) => containerRef(pod, cache.get(podUid(pod)), name, previous ?? false),
    sandbox: (pod) => cache.get(podUid(pod))?.sandboxes.find((s) => s.ready)?.id,
    usage: (pod, container) => cgroups.usage(() => clock.now(), pod, container),
    volumeUsage: (pod, volume) => options.volumes.usage(pod, volume),
    processOf: (pod, container) => cgroups.processOf(pod, container),
    onPodChange: (uid, changed) => workers.onChange(uid, changed),
  };
}

function containerRef(
  pod: Pod,
  runtime: RuntimePod | undefined,
  name: string,
  previous: boolean,
): ContainerRef | undefined {
  const found = runtime?.containers.filter((c) => c.name === name)[previous ? 1 : 0];
  if (!found) return undefined;
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec;
  const spec = [...initContainers, ...containers, ...ephemeralContainers].find((c) => c.name === name);
  const states = {
    created: 'CONTAINER_CREATED',
    running: 'CONTAINER_RUNNING',
    exited: 'CONTAINER_EXITED',
    unknown: 'CONTAINER_UNKNOWN',
  } as const;
  return {
    id: found.id,
    state: states[found.state],
    logPath: found.logPath,
    restartCount: found.restartCount,
    tty: spec?.tty ?? false,
    stdin: spec?.stdin ?? false,
  };
}
