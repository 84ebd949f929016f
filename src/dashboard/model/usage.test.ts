import { expect, test } from 'vitest';
import { chartData } from './usage.ts';

test('missing steps and missing measures break the line', () => {
  const samples = [{ time: 15, cpu: 1 }, { time: 30 }, { time: 90, cpu: 2 }];
  expect(chartData({ from: 0, to: 90, step: 15, samples, markers: [] }, ['cpu'])).toEqual([
    [15, 30, 45, 90],
    [1, null, null, 2],
  ]);
});
