import { type Family, labelText, type Registry, Values } from '../../../lib/metrics.ts';
import type { Zones } from './zones.ts';

/** Uses kube-controller-manager's metric names. */
export class NodeMetrics {
  readonly #evictions: Values;

  constructor(registry: Registry, zones: Zones) {
    const ofZones = registry.child(({ zone }) => [...zones.list()].some(({ name }) => name === zone));
    this.#evictions = ofZones.counter(
      'node_collector_evictions_total',
      '[STABLE] Number of node evictions since the controller started.',
    );
    registry.add(collectZones(zones));
  }

  evicted(zone: string): void {
    this.#evictions.add(labelText({ zone }));
  }
}

const collectZones = (zones: Zones): Family => ({
  render(lines) {
    const gauge = (name: string, help: string) => new Values('gauge', `node_collector_${name}`, `[ALPHA] ${help}`);
    const size = gauge('zone_size', 'Registered nodes, by zone.');
    const health = gauge('zone_health', 'Percentage of healthy nodes, by zone.');
    const unhealthy = gauge('unhealthy_nodes_in_zone', 'Nodes that are not ready, by zone.');
    for (const { name, ready, notReady } of zones.list()) {
      const zone = labelText({ zone: name });
      size.set(zone, ready + notReady);
      health.set(zone, (100 * ready) / (ready + notReady));
      unhealthy.set(zone, notReady);
    }
    for (const family of [size, health, unhealthy]) family.render(lines);
  },
});
