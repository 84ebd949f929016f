import { expect, test } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { Uptime } from '../../../lib/async/uptime.ts';
import type { Workload } from '../api/resources.ts';
import { readyDeadline } from './pods-ready.ts';

test('the timeout of a workload whose pods are not ready starts again after a restart', () => {
  const lastTransitionTime = '2026-01-01T00:00:00Z';
  const conditions = [{ type: 'PodsReady', status: 'False', lastTransitionTime }];
  const workload = { metadata: {}, status: { admission: {}, conditions } } as unknown as Workload; // no other field is read
  const since = Date.parse(lastTransitionTime);
  const deadline = (startedAt: number) =>
    readyDeadline(workload, { timeout: '1m' }, new Uptime(new FakeClock(since + startedAt)).countsFrom) - since;
  expect([deadline(-3_600_000), deadline(3_600_000)]).toEqual([61_000, 3_660_000]);
});
