import { expect, it, vi } from 'vitest';
import { FakeClock } from './clock.ts';
import { watchClockJumps } from './clock-jumps.ts';

it.each([3_600_000, -3_600_000])('detects a jump of %i ms once', async (jump) => {
  const clock = new FakeClock();
  let offset = 0;
  const onJump = vi.fn();
  const watch = watchClockJumps({ now: () => clock.now() + offset, after: (ms, run) => clock.after(ms, run) }, onJump);
  await clock.advance(10_000);
  expect(onJump).not.toHaveBeenCalled();
  offset = jump;
  await clock.advance(10_000);
  expect(onJump).toHaveBeenCalledOnce();
  watch.stop();
  expect(clock.pending).toBe(0);
});

it('reports a jump when asked before its timer fires, and not again', async () => {
  const clock = new FakeClock(0);
  let offset = 0;
  const onJump = vi.fn();
  const watch = watchClockJumps({ now: () => clock.now() + offset, after: (ms, run) => clock.after(ms, run) }, onJump);
  await clock.advance(4000);
  watch.check?.();
  offset = 60_000;
  watch.check?.();
  expect(onJump.mock.calls).toEqual([[{ at: 4000, ms: 60_000 }]]);
  await clock.advance(10_000);
  expect(onJump).toHaveBeenCalledOnce();
  expect(clock.pending).toBe(1);
});

it('reports a stall too, and tells it from a step of the date', () => {
  let [date, monotonic] = [0, 0];
  const onJump = vi.fn();
  const watch = watchClockJumps({ now: () => date, after: () => ({ stop() {} }) }, onJump, () => monotonic);
  [date, monotonic] = [60_000, 60_000];
  watch.check?.();
  [date, monotonic] = [120_000, 62_000];
  watch.check?.();
  expect(onJump.mock.calls).toEqual([[{ at: 0, ms: 60_000, isStall: true }], [{ at: 60_000, ms: 60_000 }]]);
});
