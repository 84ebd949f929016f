import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Pod, ResourceRequirements } from '../../../kube/api/core/v1.gen.ts';
import { silent } from '../../../lib/log.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { CgroupFs } from './cgroup-fs.ts';
import { PodCgroups, podLimits } from './pod-cgroups.ts';

const of = (uid: string, resources: ResourceRequirements): Pod =>
  pod({ containers: [container('c', { resources })] }, { uid });
const guaranteed = of('g', {
  requests: { cpu: '500m', memory: '64Mi' },
  limits: { cpu: '500m', memory: '64Mi' },
});
const burstable = of('b', { requests: { cpu: '250m' } });
const MIB = 1024 ** 2;

let mount: string;
beforeEach(async () => {
  mount = await mkdtemp(join(tmpdir(), 'skiff-cgroups-'));
});
afterEach(() => rm(mount, { recursive: true }));
const read = (file: string) => readFile(join(mount, file), 'utf8');

describe('cgroup v1', () => {
  it('has a tree in each hierarchy that the kubelet uses', async () => {
    const cgroups = new PodCgroups('/skiff', new CgroupFs(silent, mount));
    await cgroups.setUp(2000);
    await cgroups.create(guaranteed);
    await cgroups.create(burstable);
    expect((await readdir(mount)).sort()).toEqual(['cpu', 'memory', 'pids']);
    expect(await read('cpu/skiff/kubepods/cpu.shares')).toBe('2048');
    expect(await read('cpu/skiff/kubepods/podg/cpu.shares')).toBe('512');
    expect(await read('cpu/skiff/kubepods/podg/cpu.cfs_quota_us')).toBe('50000');
    expect(await read('memory/skiff/kubepods/podg/memory.limit_in_bytes')).toBe(String(64 * MIB));
    expect(await read('cpu/skiff/kubepods/burstable/podb/cpu.cfs_quota_us')).toBe('-1');
    expect(await read('cpu/skiff/kubepods/burstable/cpu.shares')).toBe('256');
    expect(await read('cpu/skiff/kubepods/besteffort/cpu.shares')).toBe('2');
    expect((await cgroups.pods()).sort()).toEqual(['b', 'g']);
  });

  it('updates limits and reads them back after a restart', async () => {
    const cgroups = new PodCgroups('/skiff', new CgroupFs(silent, mount));
    await cgroups.create(burstable);
    await cgroups.set(burstable, { shares: 1024, quota: 100_000, memory: MIB });
    const now = { shares: 1024, quota: 100_000, memory: MIB };
    const later = new PodCgroups('/skiff', new CgroupFs(silent, mount));
    expect([await cgroups.current(burstable), await later.current(burstable)]).toEqual([now, now]);
    // An existing cgroup keeps its limits, whatever the pod's spec says.
    await later.create(burstable);
    expect(await later.current(burstable)).toEqual(now);
    await writeFile(join(mount, 'memory/skiff/kubepods/burstable/podb/memory.limit_in_bytes'), '9223372036854771712\n');
    expect((await new PodCgroups('/skiff', new CgroupFs(silent, mount)).current(burstable)).memory).toBeUndefined();
  });

  it('reports a missing hierarchy without creating it, and recovers', async () => {
    const cgroups = new PodCgroups('/skiff', new CgroupFs(silent, mount));
    expect(await cgroups.check(2000)).toContain('cgroup setup failed: missing controllers: cpu, memory');
    expect(await readdir(mount)).toEqual([]);
    for (const name of ['cpu', 'memory']) await mkdir(join(mount, name, 'cgroup.procs'), { recursive: true });
    expect(await cgroups.check(2000)).toBeUndefined();
    await rm(join(mount, 'cpu/skiff'), { recursive: true });
    await cgroups.check(2000);
    expect(await read('cpu/skiff/kubepods/cpu.shares')).toBe('2048');
  });

  it('reports memory usage', async () => {
    const cgroups = new PodCgroups('/skiff', new CgroupFs(silent, mount));
    await cgroups.create(guaranteed);
    await writeFile(join(mount, 'memory/skiff/kubepods/podg/memory.usage_in_bytes'), '4096\n');
    expect([await cgroups.memoryUsage(guaranteed), await cgroups.memoryUsage(guaranteed, 'none')]).toEqual([
      4096,
      undefined,
    ]);
  });
});

describe('cgroup v2', () => {
  const controllers = 'cpuset cpu io memory hugetlb pids';
  /** Creates the files that the kernel would provide. */
  async function kernel(): Promise<PodCgroups> {
    for (const dir of [
      '',
      'skiff',
      'skiff/kubepods',
      'skiff/kubepods/burstable',
      'skiff/kubepods/besteffort',
      'skiff/kubepods/podg',
      'skiff/kubepods/burstable/podb',
    ]) {
      await mkdir(join(mount, dir), { recursive: true });
      await writeFile(join(mount, dir, 'cgroup.controllers'), `${controllers}\n`);
    }
    return new PodCgroups('/skiff', new CgroupFs(silent, mount));
  }

  it('has one tree, with controllers enabled at every level', async () => {
    const cgroups = await kernel();
    await cgroups.setUp(2000);
    await new CgroupFs(silent, mount).create('skiff/kubepods/burstable/podb');
    expect(existsSync(join(mount, 'cpu'))).toBe(false);
    for (const dir of ['', 'skiff', 'skiff/kubepods', 'skiff/kubepods/burstable', 'skiff/kubepods/burstable/podb']) {
      expect(await read(join(dir, 'cgroup.subtree_control'))).toBe('+cpu +cpuset +memory +pids +io +hugetlb');
    }
    expect(await read('skiff/kubepods/cpu.weight')).toBe('79');
    expect(await read('skiff/kubepods/besteffort/cpu.weight')).toBe('1');
    expect((await cgroups.pods()).sort()).toEqual(['b', 'g']);
  });

  it('reports controllers that are disabled or cannot be enabled', async () => {
    const cgroups = await kernel();
    await mkdir(join(mount, 'cgroup.subtree_control'));
    expect(await cgroups.check(2000)).toContain('cgroup setup failed');
    await writeFile(join(mount, 'cgroup.controllers'), 'cpu pids\n');
    expect(await cgroups.check(2000)).toContain('missing controllers: memory');
  });

  it('keeps pods out of swap, except under LimitedSwap', async () => {
    const cgroups = await kernel();
    await writeFile(join(mount, 'skiff/kubepods/memory.swap.max'), 'max');
    await cgroups.check(2000);
    expect(await read('skiff/kubepods/memory.swap.max')).toBe('0');
    await new PodCgroups('/skiff', new CgroupFs(silent, mount), undefined, { swapBehavior: 'LimitedSwap' }).check(2000);
    expect(await read('skiff/kubepods/memory.swap.max')).toBe('max');
  });

  it('writes v2 limits and reads them back', async () => {
    const cgroups = await kernel();
    await cgroups.set(guaranteed, { shares: 512, quota: 50_000, memory: 64 * MIB });
    expect(await read('skiff/kubepods/podg/cpu.weight')).toBe('20');
    expect(await read('skiff/kubepods/podg/cpu.max')).toBe('50000 100000');
    expect(await read('skiff/kubepods/podg/memory.max')).toBe(String(64 * MIB));
    await cgroups.set(burstable, { shares: 2, quota: undefined, memory: undefined });
    expect(await read('skiff/kubepods/burstable/podb/cpu.max')).toBe('max 100000');
    expect(await read('skiff/kubepods/burstable/podb/memory.max')).toBe('max');
    const later = await kernel();
    expect(await later.current(burstable)).toEqual({ shares: 2, quota: undefined, memory: undefined });
    expect(await later.current(guaranteed)).toEqual({ shares: 512, quota: 50_000, memory: 64 * MIB });
    await writeFile(join(mount, 'skiff/kubepods/podg/memory.current'), '8192\n');
    expect(await later.memoryUsage(guaranteed)).toBe(8192);
  });
});

it("counts a pod's OOM kills without those of containers that still have a cgroup", async () => {
  const path = join(mount, 'skiff/kubepods/burstable/podb');
  await mkdir(join(path, 'running'), { recursive: true });
  await writeFile(join(mount, 'cgroup.controllers'), 'cpu memory');
  await writeFile(join(path, 'memory.events'), 'oom 9\noom_kill 3\noom_group_kill 1\n');
  await writeFile(join(path, 'running/memory.events'), 'oom_kill 1\n');
  const cgroups = new PodCgroups('/skiff', new CgroupFs(silent, mount));
  expect([await cgroups.killsInRemovedCgroups('b'), await cgroups.killsInRemovedCgroups('other')]).toEqual([2, 0]);
});

it('gives a pod that requests no CPU the least weight, whatever its limit', () =>
  expect(podLimits(of('z', { requests: { cpu: '0' }, limits: { cpu: '2' } })).shares).toBe(2));
