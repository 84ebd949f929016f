import type { ComponentManager } from '../../component-base/component.ts';
import type { Clock } from '../../utils/async/clock.ts';
import type { Logger } from '../../utils/log.ts';
import type { Registry } from '../../utils/metrics.ts';

/** What every step of a server's start works with. */
export interface Runtime {
  readonly manager: ComponentManager;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}
