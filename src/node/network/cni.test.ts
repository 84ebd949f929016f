import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { findForeignCniConfig, removeCniConfig, writeCniConfig } from './cni.ts';

const options = { name: 'net', podCIDRs: ['10.244.0.0/24'], mtu: 1500, leasesDir: '/leases' };
let dir: string;
let file: string;
const read = () => JSON.parse(readFileSync(file, 'utf8'));
const chain = () => writeFileSync(file, JSON.stringify({ ...read(), plugins: [...read().plugins, { type: 'mesh' }] }));

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'skiff-cni-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  file = join(dir, '10-skiff.conflist');
  await writeCniConfig(dir, options);
});

test("keeps chained plugins, and rewrites the file only when Skiff's plugin changes", async () => {
  chain();
  const text = readFileSync(file, 'utf8');
  await writeCniConfig(dir, options);
  expect(readFileSync(file, 'utf8')).toBe(text);
  await writeCniConfig(dir, { ...options, mtu: 1300 });
  expect(read().plugins).toMatchObject([{ type: 'ptp', mtu: 1300 }, { type: 'mesh' }]);
});

test('restores chained plugins after a teardown, but not after the file was deleted', async () => {
  chain();
  for (let i = 0; i < 2; i++) await removeCniConfig(dir);
  expect(existsSync(file)).toBe(false);
  await writeCniConfig(dir, options);
  expect(read().plugins).toHaveLength(2);
  rmSync(file);
  await writeCniConfig(dir, options);
  expect(read().plugins).toHaveLength(1);
});

test('names the list that takes precedence, and does not fight Cilium for the directory', async () => {
  writeFileSync(join(dir, '00-notes.txt'), '');
  expect(findForeignCniConfig(dir, options)).toBeUndefined();
  const cilium = join(dir, '05-cilium.conflist');
  writeFileSync(cilium, JSON.stringify({ name: 'cilium', plugins: [{ type: 'cilium-cni' }] }));
  renameSync(file, `${file}.cilium_bak`);
  await writeCniConfig(dir, options);
  expect([findForeignCniConfig(dir, options), existsSync(file)]).toEqual([cilium, false]);
  renameSync(cilium, `${cilium}.off`);
  await writeCniConfig(dir, options);
  expect([findForeignCniConfig(dir, options), existsSync(file)]).toEqual([undefined, true]);
});

test.each(['', '{"plugins": [', '{"plugins": [null]}'])(
  'repairs the invalid config %j only after the write grace period',
  async (text) => {
    writeFileSync(file, text);
    const now = Date.now();
    await writeCniConfig(dir, options, now);
    expect(readFileSync(file, 'utf8')).toBe(text);
    await writeCniConfig(dir, options, now + 60_000);
    expect(read().plugins).toMatchObject([{ type: 'ptp' }]);
  },
);
