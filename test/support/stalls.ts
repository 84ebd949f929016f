import { onTestFinished, vi } from 'vitest';

/**
 * Replaces `performance.now` with a clock that only `spend` moves, until the test ends. `longest` is the most that was
 * spent within one iteration of the event loop, so it is a count and not a timing.
 */
export function meterStalls(): { spend(ms: number): void; readonly longest: number } {
  let now = performance.now();
  let spent = 0;
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => spy.mockRestore());
  const meter = {
    longest: 0,
    spend(ms: number) {
      if (spent === 0)
        setImmediate(() => {
          spent = 0;
        });
      now += ms;
      spent += ms;
      meter.longest = Math.max(meter.longest, spent);
    },
  };
  return meter;
}
