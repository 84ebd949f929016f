import { expect, it } from 'vitest';
import { HistoryDatabase } from './database.ts';
import type { Marker } from './markers.ts';
import { STEP_MS } from './series.ts';

const START = Date.UTC(2026, 0, 1);
const warning = (name: string, more: Partial<Marker> = {}): Marker => ({
  time: START,
  type: 'Warning',
  reason: 'BackOff',
  message: 'x',
  kind: 'Pod',
  name,
  count: 1,
  workload: undefined,
  ...more,
});

it('evicts deleted pods first, then the newest running pods, and keeps the sums', () => {
  const database = new HistoryDatabase(() => 'uid', { seriesBytes: 20_000, markerBytes: 0 });
  const scope = database.open('shop');
  let result = { bytes: 0, droppedLive: 0 };
  const step = (i: number, pods: string[]) => {
    const time = START + i * STEP_MS;
    scope?.open('namespace', 'shop').series.add(time, { cpuNanoCores: 1 });
    for (const pod of pods) scope?.open('pod', pod).series.add(time, { cpuNanoCores: 1 });
    result = database.prune(time);
    expect(result.bytes).toBeLessThanOrEqual(20_000);
  };
  for (let i = 0; i < 100; i++) step(i, ['old', `job-${i}`]);
  expect(result.droppedLive).toBe(0);
  expect([scope?.find('pod', 'job-0'), scope?.find('pod', 'job-97')].map(Boolean)).toEqual([false, true]);
  const many = Array.from({ length: 50 }, (_, i) => `new-${i}`);
  for (let i = 100; i < 200; i++) step(i, [...many, 'old']);
  expect(result.droppedLive).toBeGreaterThan(0);
  for (const entry of [scope?.find('pod', 'old'), scope?.find('namespace', 'shop')])
    expect(entry?.series.read(START + 199 * STEP_MS, 3600_000).points).toHaveLength(200);
});

it("a flood of warnings evicts neither rollout markers nor another namespace's markers", () => {
  const database = new HistoryDatabase(() => 'uid', { seriesBytes: 0, markerBytes: 100_000 });
  database.mark('quiet', warning('a'), false);
  database.mark('noisy', warning('web', { type: 'Rollout' }), false);
  for (let i = 0; i < 2000; i++) database.mark('noisy', warning(`p${i}`, { message: 'x'.repeat(5000) }), false);
  expect(database.find('noisy')?.markers.all).toHaveLength(1000);
  expect(database.prune(START).bytes).toBeLessThanOrEqual(100_000);
  expect(database.find('quiet')?.markers.all).toHaveLength(1);
  expect(database.find('noisy')?.markers.all[0]?.type).toBe('Rollout');
  expect(database.find('noisy')?.markers.all.at(-1)?.message).toHaveLength(300);
  expect(database.prune(START + 24 * 3600_000).bytes).toBe(0);
});
