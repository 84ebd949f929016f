import type { Clock } from '../../../lib/async/clock.ts';
import { type Histogram, labelText, type Registry } from '../../../lib/metrics.ts';

const BOUNDS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 25, 50, 120, 300, 600];

/** Kubernetes' volume plugins, by the field of a volume or PersistentVolume that selects them. */
const plugins = Object.entries({
  configMap: 'configmap',
  csi: 'csi',
  downwardAPI: 'downward-api',
  emptyDir: 'empty-dir',
  hostPath: 'host-path',
  local: 'local-volume',
  nfs: 'nfs',
  projected: 'projected',
  secret: 'secret',
});

/** "N/A" for a type that the kubelet does not support. */
export function volumePlugin(source: object): string {
  const [, name] = plugins.find(([field]) => Reflect.get(source, field) !== undefined) ?? [];
  return name ? `kubernetes.io/${name}` : 'N/A';
}

/** Times mounts and unmounts, under the kubelet's metric name. */
export class VolumeMetrics {
  readonly #durations: Histogram;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(registry: Registry, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#durations = registry.histogram(
      'storage_operation_duration_seconds',
      'Duration of volume operations.',
      BOUNDS,
    );
  }

  /** Counts `work` once for each entry of `plugins`. */
  async time<T>(operation: 'mount' | 'unmount', plugins: readonly string[], work: () => Promise<T>): Promise<T> {
    const began = this.#clock.now();
    let status = 'fail-unknown';
    try {
      const result = await work();
      status = 'success';
      return result;
    } finally {
      const seconds = Math.max(0, this.#clock.now() - began) / 1000;
      for (const plugin of plugins) {
        const labels = { migrated: 'false', operation_name: `volume_${operation}`, status, volume_plugin: plugin };
        this.#durations.observe(labelText(labels), seconds);
      }
    }
  }
}
