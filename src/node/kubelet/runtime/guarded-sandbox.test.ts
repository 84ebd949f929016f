import { expect, test } from 'vitest';
import { createUnlessRefused, sandboxRefusal } from './guarded-sandbox.ts';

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

test.each([
  ['10M', false, undefined],
  ['10 Mbit', false, 'kubernetes.io/egress-bandwidth must be a quantity from 1k to 1P bits per second, such as "10M"'],
  ['10', false, 'kubernetes.io/egress-bandwidth must be a quantity from 1k to 1P bits per second, such as "10M"'],
  ['10', true, undefined],
])('a pod with the egress bandwidth %s and hostNetwork %s', (rate, hostNetwork, refusal) => {
  const pod = { metadata: { annotations: { 'kubernetes.io/egress-bandwidth': rate } }, spec: { hostNetwork } };
  expect(sandboxRefusal(pod)).toBe(refusal);
});
