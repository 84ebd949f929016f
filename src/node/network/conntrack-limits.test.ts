import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ConntrackLimits } from './conntrack-limits.ts';
import { Sysctls } from './sysctl.ts';

/** The kernel's defaults with 1 GB of memory. */
const DEFAULTS = { tcp_timeout_close_wait: 60, tcp_timeout_established: 432_000, max: 8192, buckets: 8192, count: 9 };

function hostWith(values: Record<string, number>, cores = 2) {
  const root = mkdtempSync(join(tmpdir(), 'skiff-conntrack-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'net/netfilter'), { recursive: true });
  const fileOf = (name: string) => join(root, `net/netfilter/nf_conntrack_${name}`);
  const write = (changes: Record<string, number>) => {
    for (const [name, value] of Object.entries(changes)) writeFileSync(fileOf(name), `${value}\n`);
  };
  write(values);
  const log = { info: vi.fn(), warn: vi.fn() };
  const open = () => new ConntrackLimits(join(root, 'state'), root, cores);
  const limits = open();
  return {
    root,
    log,
    write,
    raise: () => limits.raise(log),
    restore: () => open().restore(),
    read: () => Object.fromEntries(Object.keys(DEFAULTS).map((name) => [name, +readFileSync(fileOf(name), 'utf8')])),
  };
}

test("raises the kernel's defaults to kube-proxy's values, and restores them", async () => {
  const host = hostWith(DEFAULTS);
  await host.raise();
  expect(host.read()).toEqual({ ...DEFAULTS, tcp_timeout_close_wait: 3600, max: 131_072, buckets: 32_768 });
  await host.restore();
  expect(host.read()).toEqual(DEFAULTS);
});

test.each([
  [8, 262_144],
  [128, 1_048_576],
])('%i cores get %i entries', async (cores, max) => {
  const host = hostWith({ ...DEFAULTS, tcp_timeout_established: 7440 }, cores);
  await host.raise();
  expect(host.read()).toMatchObject({ max, buckets: max / 4, tcp_timeout_established: 86_400 });
});

test.each([2_000_000, 0])('keeps higher values and a table limit of %i', async (max) => {
  const values = { ...DEFAULTS, tcp_timeout_close_wait: 7200, max, buckets: 262_144 };
  const host = hostWith(values);
  await host.raise();
  expect(host.read()).toEqual(values);
  expect(readdirSync(host.root)).toEqual(['net']);
});

test('restores neither a value that was changed since, nor a table size below its entries', async () => {
  const host = hostWith(DEFAULTS);
  await host.raise();
  host.write({ tcp_timeout_close_wait: 7200, count: 9000 });
  await host.restore();
  expect(host.read()).toMatchObject({ tcp_timeout_close_wait: 7200, max: 131_072, buckets: 32_768 });
});

test('raises the values once the module is loaded', async () => {
  const host = hostWith({});
  await host.raise();
  host.write(DEFAULTS);
  await host.raise();
  expect(host.read()).toMatchObject({ tcp_timeout_close_wait: 3600 });
  expect(host.log.warn).not.toHaveBeenCalled();
});

test('logs each read-only value once, with its command, and records nothing', async () => {
  // Root may write to any file of a temporary directory.
  const readOnly = vi.spyOn(Sysctls.prototype, 'requireWritable').mockRejectedValue(new Error('EROFS'));
  onTestFinished(() => readOnly.mockRestore());
  const host = hostWith(DEFAULTS);
  await host.raise();
  await host.raise();
  expect(host.log.warn.mock.calls).toEqual([
    [{ error: 'EROFS' }, expect.stringContaining('"sysctl -w net.netfilter.nf_conntrack_tcp_timeout_close_wait=3600"')],
  ]);
  expect(host.log.info).toHaveBeenCalledTimes(2);
  expect(readdirSync(host.root)).toEqual(['net']);
});
