import type { Pod } from '../../api/core/v1.gen.ts';
import { isPodReady } from '../../api/pod-status.ts';
import { timeToMs } from '../../schema/time.ts';
import { type Distribution, exponential, type Registry } from '../../utils/metrics.ts';

/** Under kube-controller-manager's names; ReplicationControllers are counted with ReplicaSets, as there. */
export class ReplicaSetMetrics {
  readonly #ages: Distribution;

  constructor(registry: Registry) {
    this.#ages = registry
      .histogram(
        'replicaset_controller_sorting_deletion_age_ratio',
        '[ALPHA] Age of each deleted ready pod relative to the youngest ready pod.',
        exponential(0.25, 2, 6),
      )
      .of('');
  }

  /** Some of the active pods are deleted. */
  scaledDown(active: readonly Pod[], deleted: readonly Pod[], now: number): void {
    const age = ({ metadata }: Pod) => now - timeToMs(metadata.creationTimestamp);
    let newest: Pod | undefined;
    for (const pod of active) {
      // Times in text are in the order of time.
      const isNewer = !newest || pod.metadata.creationTimestamp > newest.metadata.creationTimestamp;
      if (isNewer && isPodReady(pod)) newest = pod;
    }
    const youngest = newest ? age(newest) : 0;
    if (youngest <= 0) return;
    for (const pod of deleted) if (isPodReady(pod)) this.#ages.observe(Math.floor(age(pod) / youngest));
  }
}
