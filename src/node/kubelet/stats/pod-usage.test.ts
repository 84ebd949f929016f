import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { storedPod } from '../../../../test/support/pods.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { measurePods } from './pod-usage.ts';

test('pods are measured in order, each once the next time slice has begun', async () => {
  const steps: string[] = [];
  const next = () => setImmediate().then(() => void steps.push('slice'));
  using _ = vi.spyOn(timeSlices.request, 'begin').mockReturnValueOnce(Object({ over: true, next }));
  const results = await measurePods([storedPod('a'), storedPod('b')], async ({ metadata: { name } }) => {
    steps.push(name);
    return name === 'a' ? undefined : 0;
  });
  expect([steps, results]).toEqual([['slice', 'a', 'slice', 'b'], [0]]);
});
