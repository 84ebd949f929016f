import { beforeEach, expect, test } from 'vitest';
import { meterStalls } from '../../../test/support/stalls.ts';
import { settle } from './clock.ts';
import { GroupSize } from './group-size.ts';
import { mapInSlices, SlicedGroups, settleInSlices } from './sliced-work.ts';
import { timeSlices } from './time-slices.ts';

beforeEach(() => settle());

const numbers = (length: number) => Array.from({ length }, (_, i) => i);

test('concurrent callers whose work follows an await do not share one slice', async () => {
  const meter = meterStalls();
  const order: number[] = [];
  await Promise.all(
    numbers(50).map(async (i) => {
      await timeSlices.background.next();
      for (let step = 0; step < 5; step++) await Promise.resolve();
      meter.spend(20);
      order.push(i);
    }),
  );
  expect(meter.longest).toBe(20);
  expect(order).toEqual(numbers(50));
});

test('settleInSlices starts expensive runs one by one, and keeps results and failures in order', async () => {
  const meter = meterStalls();
  const results = await settleInSlices(numbers(100), async (i) => {
    await Promise.resolve();
    meter.spend(30);
    if (i === 7) throw new Error('seven');
    return i;
  });
  expect(meter.longest).toBe(30);
  expect(results.map((result) => (result.status === 'fulfilled' ? result.value : -1))).toEqual(
    numbers(100).with(7, -1),
  );
});

test('settleInSlices does not wait for one run to end before it starts the next', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  let started = 0;
  const all = settleInSlices(numbers(200), () => {
    started++;
    return promise;
  });
  await settle();
  expect(started).toBe(200);
  resolve();
  expect(await all).toHaveLength(200);
});

test.each([
  [1, 8],
  [20, 1],
])('callers of a group that take %i ms each start %i at a time', async (ms, most) => {
  const meter = meterStalls();
  const group = new GroupSize();
  let [running, peak] = [0, 0];
  await Promise.all(
    numbers(50).map(async () => {
      await timeSlices.background.next(group);
      peak = Math.max(peak, ++running);
      await Promise.resolve();
      meter.spend(ms);
      running--;
    }),
  );
  expect(peak).toBe(most);
});

test('SlicedGroups keeps the group size from one call to the next', async () => {
  const meter = meterStalls();
  const groups = new SlicedGroups();
  const run = async () => {
    await Promise.resolve();
    meter.spend(1);
  };
  await groups.settle(numbers(20), run);
  let started = 0;
  const together = await groups.settle(numbers(8), async () => {
    started++;
    await run();
    return started;
  });
  expect(together).toEqual(Array(8).fill({ status: 'fulfilled', value: 8 }));
});

test('mapInSlices yields when the slice is used up', async () => {
  const meter = meterStalls();
  const doubled = await mapInSlices(numbers(100), (i) => {
    meter.spend(3);
    return i * 2;
  });
  expect(meter.longest).toBe(9);
  expect(doubled).toEqual(numbers(100).map((i) => i * 2));
});

test('lengthened slices hold eight times the work, until the last caller ends that', async () => {
  const longestTurn = async () => {
    await settle();
    const meter = meterStalls();
    await settleInSlices(numbers(400), async () => meter.spend(0.5));
    return meter.longest;
  };
  const [first, second] = [timeSlices.lengthen(), timeSlices.lengthen()];
  first();
  const lengthened = await longestTurn().finally(second);
  expect(lengthened).toBeGreaterThan(64);
  expect(lengthened).toBeLessThanOrEqual(128);
  expect(await longestTurn()).toBeLessThanOrEqual(16);
});
