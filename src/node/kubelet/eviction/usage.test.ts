import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { labels } from '../../container-runtime/cri/labels.ts';
import { pod } from '../container/fixtures.testing.ts';
import { writablePodFiles } from '../container/pod-files.ts';
import { measurePods } from './usage.ts';

const MIB = 1 << 20;

test("a pod's usage has each file that its containers can write, hard links once", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-usage-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const inVolume = 'u1/volumes/kubernetes.io~empty-dir/v/file';
  const ofSandbox = ['resolv.conf', 'hostname'].map((name) => `io.containerd.grpc.v1.cri/sandboxes/s0/${name}`);
  for (const file of ['u1/etc-hosts', 'u1/containers/a/0123abcd', inVolume, ...ofSandbox]) {
    mkdirSync(dirname(join(dir, file)), { recursive: true });
    writeFileSync(join(dir, file), randomBytes(MIB), { flush: true });
  }
  linkSync(join(dir, inVolume), join(dir, `${inVolume}.link`));
  const attributes = { id: 'c', metadata: { name: 'a', attempt: 0 }, labels: { [labels.podUid]: 'u1' } };
  const options = {
    cri: {
      listContainerStats: async () => [{ attributes, cpu: null, memory: null, writableLayer: null }],
      listContainers: async () => [attributes],
    },
    processes: async () => 0,
    writableFiles: () => writablePodFiles({ podsDir: dir, containerdRoot: dir }, 'u1', [{ id: 's0' }]),
    podsDir: dir,
    logDir: dir,
  };
  const usage = await measurePods(options, [pod({ volumes: [{ name: 'v', emptyDir: {} }] })], true);
  expect(Math.round((usage.get('u1')?.disk ?? 0) / MIB)).toBe(5);
});

test('exited containers do not count, and the logs of a restarted one count once', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-usage-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, 'ns_p_u1/a'), { recursive: true });
  writeFileSync(join(dir, 'ns_p_u1/a/1.log'), randomBytes(MIB), { flush: true });
  const stats = (id: string, name: string, mebibytes: number) => ({
    attributes: { id, metadata: { name, attempt: 0 }, labels: { [labels.podUid]: 'u1' } },
    cpu: null,
    memory: null,
    writableLayer: { timestamp: '0', fsId: null, usedBytes: { value: String(mebibytes * MIB) }, inodesUsed: null },
  });
  const cri = {
    listContainerStats: async () => [stats('init', 'init', 100), stats('crashed', 'a', 10), stats('running', 'a', 2)],
    listContainers: async () => [{ id: 'running' }],
  };
  const options = { cri, processes: async () => 0, writableFiles: () => [], podsDir: dir, logDir: dir };
  const usage = (await measurePods(options, [pod()], true)).get('u1');
  expect([usage, ...(usage?.containers ?? [])].map((one) => Math.round((one?.disk ?? 0) / MIB))).toEqual([3, 3]);
});
