import fs from 'node:fs';
import { expect, test } from 'vitest';
import { FakeHost, replace } from '../../../test/support/fake-host.ts';
import { readNetworkRecord, writeNetworkRecord } from './record.ts';

test('a full disk fails only a change of the ranges', async () => {
  const dir = new FakeHost().paths.cniStateDir;
  const record = { clusterCIDRs: ['10.244.0.0/16'], serviceCIDRs: ['10.96.0.0/16'], podCIDRs: [], disabled: [] };
  await writeNetworkRecord(dir, { ...record, readyPeers: [] });
  replace(fs, 'writeFileSync', () => {
    throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
  });
  await writeNetworkRecord(dir, record);
  await expect(writeNetworkRecord(dir, { ...record, podCIDRs: ['10.244.0.0/24'] })).rejects.toThrow('no space left');
  expect(await readNetworkRecord(dir)).toEqual({ ...record, readyPeers: [] });
});
