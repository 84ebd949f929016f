import { expect, test } from 'vitest';
import { SuspendableClock } from '../../../test/support/suspendable-clock.ts';
import { FakeClock, settle } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { ExponentialLimiter } from './rate-limiter.ts';
import { auditWakeUps, RESYNC_MS, runResyncedController } from './resync.ts';
import { WorkQueue } from './work-queue.ts';

async function start(clock: FakeClock, unfinished: Set<string>, failing = new Set<string>()) {
  const rateLimiter = new ExponentialLimiter(3 * RESYNC_MS, 3 * RESYNC_MS);
  const queue = new WorkQueue({ name: 'test', clock, rateLimiter });
  const seen: string[] = [];
  const controller = runResyncedController({
    name: 'test',
    queue,
    workers: 1,
    clock,
    log: silent,
    isUnfinished: (key) => unfinished.has(key),
    async reconcile(key) {
      seen.push(key);
      if (failing.has(key)) throw new Error('refused');
    },
  });
  for (const key of ['a', 'b']) queue.add(key);
  await settle();
  seen.length = 0;
  return { seen, queue, controller };
}

test('only unfinished keys are resynced, and without any there is no timer', async () => {
  const [clock, unfinished] = [new FakeClock(), new Set(['b'])];
  const { seen, queue } = await start(clock, unfinished);
  await clock.advance(RESYNC_MS - 1);
  expect(seen).toEqual([]);
  await clock.advance(RESYNC_MS + 1);
  expect(seen).toEqual(['b', 'b']);
  unfinished.clear();
  queue.add('b');
  await settle();
  expect(clock.pending).toBe(0);
});

test('a key that fails keeps its backoff', async () => {
  const [clock, failing] = [new FakeClock(), new Set<string>()];
  const { seen, queue } = await start(clock, new Set(['a']), failing);
  failing.add('a');
  queue.add('a');
  await clock.advance(2 * RESYNC_MS);
  expect(seen).toEqual(['a']);
});

test('a stopped controller leaves no timer', async () => {
  const clock = new FakeClock();
  await (await start(clock, new Set(['a']))).controller.stop();
  expect(clock.pending).toBe(0);
});

test('an audit replaces the timer, and repeats finished keys too', async () => {
  const clock = new FakeClock();
  const repeat = auditWakeUps(clock);
  const { seen } = await start(clock, new Set(['b']));
  expect(clock.pending).toBe(0);
  repeat();
  await settle();
  expect(seen).toEqual(['a', 'b']);
});

test('a delayed key is reconciled right after a suspend', async () => {
  const clock = new SuspendableClock();
  const { seen, queue } = await start(clock, new Set());
  queue.addAfter('a', 60_000);
  clock.jump(120_000);
  await clock.advance(2000);
  expect(seen).toEqual(['a']);
});
