import { expect, test } from 'vitest';
import { isEssential } from './growth.ts';

const sized = (bytes: number) => ({
  apiVersion: 'v1',
  kind: 'Any',
  metadata: { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: '', annotations: { a: 'x'.repeat(bytes) } },
});

test.each([
  ['pods', 0, undefined, false],
  ['leases', 0, undefined, true],
  ['leases', 100_000, undefined, false],
  ['configmaps', 5000, 0, false],
  ['configmaps', 5000, 9000, true],
  ['deployments/scale', 300, 0, true],
  ['pods/status', 5000, 0, true],
  ['pods/status', 50_000, 0, false],
  ['nodes/status', 50_000, 0, true],
])('%s of %i bytes over %s is essential: %s', (resource, bytes, before, essential) => {
  expect(isEssential(resource, sized(bytes), before === undefined ? undefined : sized(before))).toBe(essential);
});
