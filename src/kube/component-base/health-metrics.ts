import { type Family, labelText, Values } from '../../lib/metrics.ts';

export type HealthPath = '/healthz' | '/livez' | '/readyz';

/**
 * The last result and result counts of each check, also served at /metrics/slis.
 * https://kubernetes.io/docs/reference/instrumentation/slis/
 */
export class HealthMetrics implements Family {
  readonly #state = new Values(
    'gauge',
    'kubernetes_healthcheck',
    '[STABLE] Result of a health check: 1 if healthy, 0 if not.',
  );
  readonly #asked = new Values('counter', 'kubernetes_healthchecks_total', '[STABLE] Health check results by status.');

  observe(name: string, path: HealthPath, well: boolean): void {
    const type = path.slice(1);
    this.#state.set(labelText({ name, type }), well ? 1 : 0);
    this.#asked.add(labelText({ name, status: well ? 'success' : 'error', type }));
  }

  render(lines: string[]): void {
    this.#state.render(lines);
    this.#asked.render(lines);
  }
}
