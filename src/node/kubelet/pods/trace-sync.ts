import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { podUid } from '../container/pod.ts';
import { isStopped, type RuntimePod } from '../container/state.ts';

interface SyncedPod {
  readonly pod: Pod;
  readonly runtime: RuntimePod | undefined;
  /** It is meant to run, and not to end. */
  readonly isRunning: boolean;
}

/** Runs one sync of a pod in a span that has the name and the attributes of Kubernetes' kubelet. */
export function traceSync<T>(
  tracer: Tracer,
  { pod, runtime, isRunning }: SyncedPod,
  sync: () => Promise<T>,
): Promise<T> {
  const { name, namespace } = pod.metadata;
  const attributes = {
    'k8s.pod.uid': podUid(pod),
    'k8s.pod': `${namespace}/${name}`,
    'k8s.pod.name': name,
    'k8s.namespace.name': namespace,
  };
  if (isRunning)
    return tracer.trace('syncPod', { ...attributes, 'k8s.pod.update_type': runtime ? 'sync' : 'create' }, sync);
  return tracer.trace(!runtime || isStopped(runtime) ? 'syncTerminatedPod' : 'syncTerminatingPod', attributes, sync);
}
