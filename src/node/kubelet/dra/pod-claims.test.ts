import { expect, it } from 'vitest';
import { storedPod } from '../../../../test/support/pods.ts';
import type { DeviceRequestAllocationResult } from '../../../kube/api/resource/v1.gen.ts';
import { checkClaim } from './pod-claims.ts';

type Skipped = DeviceRequestAllocationResult['skipNodeOperations'];

it.each<[Skipped[], string[], string[] | undefined]>([
  [[undefined], ['gpu'], undefined],
  [[['*'], ['NodePrepareResources', 'NodeUnprepareResources']], [], undefined],
  [[['*'], ['NodeUnprepareResources']], ['gpu'], ['gpu']],
  [[['*'], undefined], ['gpu'], undefined],
])('devices that skip %j are prepared by %j, and not unprepared by %j', (devices, drivers, skipsUnprepare) => {
  const results = devices.map((skipNodeOperations, i) => ({
    request: 'r',
    driver: 'gpu',
    pool: 'pool',
    device: `gpu-${i}`,
    skipNodeOperations,
  }));
  const status = { allocation: { devices: { results } }, reservedFor: [{ resource: 'pods', name: 'a', uid: 'a' }] };
  const stored = {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: { name: 'c', uid: 'c', resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { devices: {} },
    status,
  } as const;
  const claim = checkClaim(stored, storedPod('a'), { name: 'c', generated: false });
  expect([claim.drivers, claim.skipsUnprepare]).toEqual([drivers, skipsUnprepare]);
});
