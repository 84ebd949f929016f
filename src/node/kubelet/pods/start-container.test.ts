import { expect, it } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { KeyedBackoff } from '../../container-runtime/util/backoff.ts';
import { container, instance, pod, runtime } from '../container/fixtures.testing.ts';
import type { RuntimeContainer } from '../container/state.ts';
import { crashBackoff } from './start-container.ts';

it.each([
  ['exits', [0, 10, 20, 40, 80]],
  ['is killed', [0, 0, 0, 0, 40]],
])('a container that %s after 30 s waits %j s for its restarts', async (how, expected) => {
  const clock = new FakeClock();
  const recorder = { event: () => {}, as: () => recorder };
  const context = { crashes: new KeyedBackoff(clock, 10_000, 300_000), recorder };
  const a = container('a');
  let earlier: RuntimeContainer[] = [];
  const waits: number[] = [];
  for (const _ of expected) {
    await clock.advance(30_000);
    const finishedAt = clock.now();
    const after = [instance(a, 'exited', { exitCode: 1, finishedAt }), ...earlier];
    const sync = (before: RuntimeContainer[]) =>
      crashBackoff(context, {
        pod: pod(),
        container: a,
        runtime: runtime(after),
        beforeKills: runtime(before),
        previous: undefined,
      });
    let waiting = sync(how === 'exits' ? after : [instance(a, 'running'), ...earlier]);
    for (; waiting; waiting = sync(after)) await clock.advance(waiting.retryAfter ?? 0);
    waits.push((clock.now() - finishedAt) / 1000);
    earlier = after;
  }
  expect(waits).toEqual(expected);
});
