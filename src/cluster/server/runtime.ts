import type { ComponentManager } from '../../component-base/component.ts';
import type { Clock } from '../../utils/async/clock.ts';
import type { Logger } from '../../utils/log.ts';
import type { Registry } from '../../utils/metrics.ts';

/** The state shared by all steps of a server's startup. */
export interface Runtime {
  readonly manager: ComponentManager;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}
