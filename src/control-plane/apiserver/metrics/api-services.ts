import type { APIService } from '../../../kube/api/apiregistration/v1.gen.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { labelText, type Registry, type Values } from '../../../lib/metrics.ts';

const availability = (service: APIService | undefined) => findCondition(service?.status?.conditions, 'Available');

/** kube-aggregator's metrics, from the condition Available of each APIService. */
export class ApiServiceMetrics {
  readonly #unavailable: Values;
  readonly #outages: Values;
  readonly #names = new Set<string>();

  constructor(parent: Registry) {
    const registry = parent.child(({ name = '' }) => this.#names.has(name));
    const name = 'aggregator_unavailable_apiservice';
    this.#unavailable = registry.gauge(name, '[ALPHA] 1 while the APIService is unavailable.');
    this.#outages = registry.counter(`${name}_total`, '[ALPHA] Times that the APIService became unavailable.');
  }

  changed(before: APIService | undefined, service: APIService): void {
    const { name } = service.metadata;
    const now = availability(service);
    // Not checked yet.
    if (!now) return;
    this.#names.add(name);
    const isUnavailable = now.status !== 'True';
    this.#unavailable.set(labelText({ name }), Number(isUnavailable));
    if (isUnavailable && availability(before)?.status === 'True')
      this.#outages.add(labelText({ name, reason: now.reason ?? '' }));
  }

  deleted(name: string): void {
    this.#names.delete(name);
  }
}
