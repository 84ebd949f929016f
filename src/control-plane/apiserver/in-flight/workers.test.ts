import { expect, test } from 'vitest';
import { workerHeapMb } from './workers.ts';

const MIB = 1024 * 1024;

test('a worker gets the free memory up to its usual heap, and does not start on a full server', () => {
  expect([100, 300, 360, 370].map((used) => workerHeapMb(used * MIB, 512 * MIB))).toEqual([104, 87, 27, undefined]);
});
