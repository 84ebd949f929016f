import type { Clock, Timer } from '../../src/lib/async/clock.ts';
import { BaseClock, realClock } from '../../src/lib/async/clock.ts';

/** For code that polls real servers. Pauses of up to 3 s take 20 ms; longer ones are timeouts, and keep their length. */
class HurriedClock extends BaseClock {
  now(): number {
    return Date.now();
  }

  after(ms: number, run: () => void): Timer {
    return realClock.after(ms > 3000 ? ms : Math.min(ms, 20), run);
  }
}

export const hurriedClock: Clock = new HurriedClock();
