import { expect, it } from 'vitest';
import { memoryTrend } from './memory.ts';

const samples = (megabytes: (minute: number) => number) => Array.from({ length: 120 }, (_, i) => megabytes(i));

it.each([
  ['growth that ends after an hour', samples((minute) => 70 + Math.min(minute, 60)), true],
  ['garbage collection cycles', samples((minute) => 70 + 4 * (minute % 6)), true],
  ['a leak of 15 MB an hour', samples((minute) => 70 + minute / 4), false],
  ['no samples', [], false],
])('judges memory with %s', (_, megabytes, level) => expect(memoryTrend(megabytes).level).toBe(level));
