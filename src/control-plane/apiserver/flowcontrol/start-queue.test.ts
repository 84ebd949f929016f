import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeClock, realClock } from '../../../lib/async/clock.ts';
import { TimeSlices } from '../../../lib/async/time-slices.ts';
import { PriorityLevel } from './level.ts';
import { StartQueue } from './start-queue.ts';

function level(name: string, seats: number): PriorityLevel {
  const made = new PriorityLevel(name, new FakeClock());
  made.current = seats;
  return made;
}

/** Uses the CPU for `ms` milliseconds. */
function work(ms: number): void {
  for (const until = performance.now() + ms; performance.now() < until; );
}

test('a flood in one level does not starve the others', async () => {
  // A slice grows with the time that other work takes, and so with the machine's load.
  let now = 1000;
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => now);
  const starts = new StartQueue(realClock, new TimeSlices().admission);
  const [many, few] = [level('many', 100), level('few', 100)];
  expect(starts.free).toBe(true);
  now += 1;
  // The turn's slice is used up, so new requests wait.
  expect(starts.free).toBe(false);
  const order: string[] = [];
  const ask = async (of: PriorityLevel) => {
    await starts.turn(of);
    order.push(of.name);
    await Promise.resolve();
    // Work after an await also counts for the request.
    now += 0.6;
  };
  const flood = Array.from({ length: 20 }, () => ask(many));
  await new Promise((resolve) => setImmediate(resolve));
  const late = ask(few);
  await late;
  // Only requests that had already started, or fit into the current slice, come first.
  expect(order.indexOf('few')).toBeLessThan(5);
  await Promise.all(flood);
  expect(order.length).toBe(21);
  expect(starts.waiting).toBe(0);
});

test('a level with three times the seats starts three times as many requests', async () => {
  const starts = new StartQueue(realClock, new TimeSlices().admission);
  expect(starts.free).toBe(true);
  work(1);
  const [wide, narrow] = [level('wide', 30), level('narrow', 10)];
  const order: string[] = [];
  const ask = async (of: PriorityLevel) => {
    await starts.turn(of);
    order.push(of.name);
    work(1);
  };
  await Promise.all([...Array.from({ length: 40 }, () => ask(narrow)), ...Array.from({ length: 40 }, () => ask(wide))]);
  const share = order.slice(0, 40).filter((name) => name === 'wide').length;
  expect(share).toBeGreaterThan(20);
  expect(share).toBeLessThan(38);
});

test('a flood waits while the only request of another level is served', async () => {
  const starts = new StartQueue(new FakeClock(), new TimeSlices().admission);
  const [many, few] = [level('many', 100), level('few', 100)];
  expect(starts.free).toBe(true);
  const flood = Array.from({ length: 20 }, () => starts.turn(many));
  await starts.turn(few, true);
  for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
  expect(starts.waiting).toBe(20);
  starts.done(few);
  await Promise.all(flood);
  expect(starts.waiting).toBe(0);
});

test.each([
  [0, 1],
  [15, 5],
  [300, 10],
])('after %d ms of other work, a turn starts %d requests of 1 ms', async (otherMs, expected) => {
  let now = 1;
  const timer = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => timer.mockRestore());
  const starts = new StartQueue(new FakeClock(), new TimeSlices().admission);
  const nodes = level('nodes', 100);
  expect(starts.free).toBe(true);
  const all = Array.from({ length: 12 }, () => starts.turn(nodes).then(() => now++));
  // A lone request of another level turns groups off.
  all.push(starts.turn(level('user', 100), true).then(() => now++));
  now += otherMs;
  await new Promise((resolve) => setImmediate(resolve));
  expect(13 - starts.waiting).toBe(expected);
  await Promise.all(all);
});

test('a request that holds seats does not wait behind rejections', async () => {
  const starts = new StartQueue(new FakeClock(), new TimeSlices().admission);
  const nodes = level('nodes', 100);
  expect(starts.free).toBe(true);
  const order: string[] = [];
  const rejected = Array.from({ length: 100 }, () => starts.rejection(nodes).then(() => order.push('rejected')));
  await Promise.all([...rejected, starts.turn(nodes).then(() => order.push('admitted'))]);
  expect([order[0], order.length, starts.waiting]).toEqual(['admitted', 101, 0]);
});
