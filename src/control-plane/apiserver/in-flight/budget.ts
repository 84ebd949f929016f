import type { Clock } from '../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../lib/memory/memory-budget.ts';
import { availableBytes, lowestLimitBytes } from '../../../lib/memory/memory-limits.ts';
import { header, labelText, type Registry, sample } from '../../../lib/metrics.ts';
import { budgetSize } from './costs.ts';

/** The budget for all connections and requests of a server, which follows the process's memory limit. */
export class InFlightMemory extends MemoryBudget {
  readonly #limitBytes: number;

  constructor(clock: Clock, registry?: Registry, limitBytes = Math.min(lowestLimitBytes(), availableBytes() / 2)) {
    super(budgetSize(limitBytes), clock);
    this.#limitBytes = limitBytes;
    if (registry) this.#register(registry);
  }

  setUnderPressure(isUnderPressure: boolean): void {
    this.resize(budgetSize(this.#limitBytes, isUnderPressure));
  }

  #register(registry: Registry): void {
    const evictions = registry.counter(
      'skiff_memory_inflight_evictions_total',
      '[ALPHA] Requests, watches and connections that were refused or closed to keep memory in flight within its budget.',
    );
    this.onEviction = () => evictions.add('');
    registry.add({
      render: (lines) => {
        const name = 'skiff_memory_inflight_bytes';
        header(lines, name, 'gauge', '[ALPHA] Memory that connections and requests count against their budget.');
        lines.push(sample(name, labelText({ use: 'buffers' }), this.bufferedBytes));
        lines.push(sample(name, labelText({ use: 'work' }), this.workBytes));
      },
    });
  }
}
