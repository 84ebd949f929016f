import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Series, STEP_MS } from './series.ts';

const START = Date.UTC(2026, 0, 1);
const HOUR = 3600_000;

it('downsamples to averages, the peak and the sum of restarts', () => {
  const series = new Series();
  for (let i = 1; i <= 22; i++)
    series.add(START + i * STEP_MS, { cpuNanoCores: i, memoryBytes: i === 7 ? 2100 : 100, restarts: i % 2 });
  const now = START + 22 * STEP_MS + 1000;
  expect(series.read(now, 24 * HOUR)).toEqual({
    stepMs: 300_000,
    points: [
      { time: START + 300_000, cpuNanoCores: 10.5, memoryBytes: 200, peakMemoryBytes: 2100, restarts: 10 },
      { time: now, cpuNanoCores: 21.5, memoryBytes: 100, peakMemoryBytes: 100, restarts: 1 },
    ],
  });
});

it('stays within 13 kB and keeps 24 hours', () => {
  const series = new Series();
  const end = START + 30 * HOUR;
  for (let time = START; time <= end; time += STEP_MS) series.add(time, { cpuNanoCores: 1 });
  expect(series.bytes).toBe((240 + 288) * 24);
  expect([HOUR, 24 * HOUR].map((range) => series.read(end, range).points.length)).toEqual([240, 288]);
  series.expire(end + HOUR);
  expect(series.bytes).toBe(288 * 24);
  series.expire(end + 24 * HOUR);
  expect(series.endTime).toBeUndefined();
});

it('returns exactly the samples of the last hour, across gaps and clocks set back', () => {
  const jumps = fc.oneof({ weight: 8, arbitrary: fc.constant(1) }, fc.integer({ min: -5, max: 260 }));
  fc.assert(
    fc.property(fc.array(jumps, { minLength: 1, maxLength: 300, size: 'max' }), (steps) => {
      const series = new Series();
      let model: { time: number; cpuNanoCores: number }[] = [];
      let time = START;
      for (const [cpuNanoCores, step] of steps.entries()) {
        time += step * STEP_MS;
        series.add(time, { cpuNanoCores });
        model = [...model.filter((point) => point.time < time && point.time > time - HOUR), { time, cpuNanoCores }];
      }
      expect(series.read(time, HOUR).points).toEqual(model);
    }),
    { numRuns: 40 },
  );
});
