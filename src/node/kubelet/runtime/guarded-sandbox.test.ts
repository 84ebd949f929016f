import { expect, test } from 'vitest';
import { createUnlessRefused } from './guarded-sandbox.ts';

test.each([
  ['never', [], 'sandbox', ['create']],
  ['before', ['foreign'], 'foreign', []],
  ['during', [undefined, 'foreign'], 'foreign', ['create', 'stop', 'remove']],
])('another pod network appears %s the creation of a sandbox', async (_, refusals, result, expected) => {
  const calls: string[] = [];
  const cri = {
    stopPodSandbox: async () => void calls.push('stop'),
    removePodSandbox: async () => void calls.push('remove'),
  };
  const create = async () => {
    calls.push('create');
    return 'sandbox';
  };
  const outcome = await createUnlessRefused(cri, () => refusals.shift(), create).catch((error) => error.message);
  expect([outcome, calls]).toEqual([result, expected]);
});
