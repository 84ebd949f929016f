import { expect, test } from 'vitest';
import { FakeClock } from '../async/clock.ts';
import { MemoryPressure } from './memory-pressure.ts';

const MIB = 1024 * 1024;

/** Sizes are in MiB. The heap's limit is 100, and the process's 200. */
function setUp() {
  const clock = new FakeClock();
  const state = { live: 10, garbage: 0, buffers: 0, collections: 0 };
  const changes: string[] = [];
  const pressure = new MemoryPressure({
    clock,
    read: () => [
      { kind: 'heap', usedBytes: (state.live + state.garbage) * MIB, limitBytes: 100 * MIB },
      { kind: 'process', usedBytes: (state.live + state.garbage + state.buffers) * MIB, limitBytes: 200 * MIB },
    ],
    collect() {
      state.garbage = 0;
      state.collections++;
    },
    onChange: (level, { kind }) => changes.push(`${level} ${kind}`),
  });
  return { clock, state, changes, pressure };
}

test('garbage does not raise the level, and forced collections are spaced', async () => {
  const { clock, state, changes } = setUp();
  for (let second = 0; second < 10; second++) {
    state.garbage = 80;
    await clock.advance(1000);
  }
  expect(changes).toEqual([]);
  expect(state.collections).toBe(5);
});

test('a burst of writes raises the level before any timer, and deletions lower it', async () => {
  const { clock, state, changes, pressure } = setUp();
  while (pressure.level !== 'critical' && state.live < 100) {
    state.live++;
    pressure.grew(MIB / 4);
  }
  expect(state.live).toBe(70);
  Object.assign(state, { live: 20, garbage: 50 });
  await clock.advance(3000);
  expect(changes).toEqual(['warning heap', 'critical heap', 'normal heap']);
});

test('buffers count against the limit of the process', async () => {
  const { clock, state, changes } = setUp();
  state.buffers = 140;
  await clock.advance(1000);
  expect(changes).toEqual(['critical process']);
});

test("garbage near the process's limit is collected before it reaches it, as during a large list", async () => {
  const { clock, state } = setUp();
  state.buffers = 125;
  await clock.advance(1000);
  let peak = 0;
  for (let step = 0; step < 500; step++) {
    state.garbage += 2;
    peak = Math.max(peak, state.live + state.buffers + state.garbage);
    await clock.advance(10);
  }
  expect(peak).toBeLessThan(180);
});

test("live memory near the process's limit causes no further collections", async () => {
  const { clock, state } = setUp();
  state.buffers = 170;
  await clock.advance(10_000);
  expect(state.collections).toBeLessThanOrEqual(5);
});

test('buffers that one turn leaves behind are collected before they reach the limit', () => {
  const { state, pressure } = setUp();
  let peak = 0;
  for (let i = 0; i < 1000; i++) {
    state.garbage += 2;
    peak = Math.max(peak, state.live + state.garbage);
    pressure.allocated(MIB);
  }
  expect([peak, state.collections]).toEqual([168, 12]);
});
