import { setTimeout } from 'node:timers/promises';

/** For a command that polls. Unlike `realClock`, it ignores steps of the date, and its sleep keeps the process alive. */
export const pollClock = {
  now: (): number => performance.now(),
  sleep: (ms: number): Promise<void> => setTimeout(ms),
};
