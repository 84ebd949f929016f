import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readNetworkRecord, writeNetworkRecord } from './record.ts';

test.runIf(process.platform === 'linux')('a full disk fails only a change of the ranges', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-record-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const record = { clusterCIDRs: ['10.244.0.0/16'], serviceCIDRs: ['10.96.0.0/16'], podCIDRs: [], disabled: [] };
  const writeOnFullDisk = (podCIDRs: string[]) => {
    symlinkSync('/dev/full', join(dir, `network.json.${process.pid}.new`));
    return writeNetworkRecord(dir, { ...record, podCIDRs });
  };
  expect(await writeNetworkRecord(dir, { ...record, readyPeers: [] })).toBe(true);
  expect(await writeOnFullDisk([])).toBe(false);
  await expect(writeOnFullDisk(['10.244.0.0/24'])).rejects.toThrow('ENOSPC');
  expect(await readNetworkRecord(dir)).toEqual({ ...record, readyPeers: [] });
});
