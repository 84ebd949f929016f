import { type Clock, realClock } from './clock.ts';
import { keepAlive } from './keep-alive.ts';

/** The Clock for a command's deadlines. It ignores steps of the date, and its sleep keeps the process alive. */
export const pollClock: Clock = {
  now: () => performance.timeOrigin + performance.now(),
  after: (ms, run) => realClock.after(ms, run),
  sleep: (ms, signal) => keepAlive(realClock.sleep(ms, signal)),
};
