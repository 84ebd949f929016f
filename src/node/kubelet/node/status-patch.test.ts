import { expect, it } from 'vitest';
import { nodeInfo } from './machine.ts';
import { statusPatch } from './status-patch.ts';

it('keeps the order of the stored conditions', () => {
  const conditions = (...types: string[]) => ({
    daemonEndpoints: { kubeletEndpoint: { Port: 1 } },
    nodeInfo: nodeInfo('', 36),
    conditions: types.map((type) => ({ type, status: 'False' })),
  });
  const patch = statusPatch(
    conditions('DiskPressure', 'PIDPressure', 'Ready'),
    conditions('Ready', 'x', 'PIDPressure'),
  );
  expect(patch).toMatchObject(conditions('Ready', 'PIDPressure', 'DiskPressure'));
});
