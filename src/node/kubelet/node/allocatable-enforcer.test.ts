import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from '../../../../test/support/eventually.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { CgroupFs } from '../cgroups/cgroup-fs.ts';
import { kubeletConfig } from '../config/load.ts';
import { AllocatableEnforcer } from './allocatable-enforcer.ts';

const GIB = 2 ** 30;
const reserved = { systemReserved: { cpu: '1', memory: '1Gi', pid: '100' }, kubeReserved: { memory: '1Gi' } };

function setUp(fields: object, version = 2) {
  const mount = mkdtempSync(join(tmpdir(), 'allocatable-'));
  if (version === 2) writeFileSync(join(mount, 'cgroup.controllers'), '');
  for (const controller of version === 2 ? [''] : ['cpu', 'memory', 'pids'])
    for (const name of ['kubepods', 'system']) mkdirSync(join(mount, controller, name), { recursive: true });
  onTestFinished(() => rmSync(mount, { recursive: true }));
  const [fs, clock, event] = [new CgroupFs(silent, mount), new FakeClock(), vi.fn()];
  const limitPods = vi.fn((values) => fs.write('kubepods', values));
  const enforcer = new AllocatableEnforcer({
    config: kubeletConfig({ ...fields }),
    nodeName: 'n',
    capacity: () => ({ milliCpu: 4000, memory: 8 * GIB, pids: 1000 }),
    limitPods,
    fs,
    recorder: { event },
    clock,
    log: silent,
  });
  onTestFinished(() => enforcer.stop());
  return { enforcer, clock, event, limitPods, read: (file: string) => readFileSync(join(mount, file), 'utf8') };
}

test.each([
  [
    1,
    { 'cpu/kubepods/cpu.shares': 3072, 'memory/kubepods/memory.limit_in_bytes': 6 * GIB, 'pids/system/pids.max': 100 },
  ],
  [
    2,
    { 'kubepods/cpu.weight': 118, 'kubepods/memory.max': 6 * GIB, 'kubepods/pids.max': 900, 'system/memory.max': GIB },
  ],
])('limits the pods and the reserved cgroup on cgroup v%i', async (version, files) => {
  const enforced = { enforceNodeAllocatable: ['pods', 'system-reserved'], systemReservedCgroup: '/system' };
  const { enforcer, read } = setUp({ ...reserved, ...enforced }, version);
  enforcer.apply();
  for (const [file, value] of Object.entries(files)) await eventually(() => expect(read(file)).toBe(String(value)));
});

test.each([{}, { ...reserved, enforceNodeAllocatable: ['none'] }])('lifts earlier limits with %j', (fields) => {
  expect(setUp(fields).enforcer.podLimits()).toStrictEqual({ shares: 4096, memory: undefined, pids: undefined });
});

test('reports and retries a limit that the kernel refuses', async () => {
  const { enforcer, clock, event, limitPods } = setUp(reserved);
  limitPods.mockResolvedValue().mockRejectedValueOnce(new Error('EBUSY'));
  enforcer.apply();
  await clock.advance(200_000);
  expect(event.mock.calls).toEqual([
    [expect.anything(), 'Warning', 'FailedNodeAllocatableEnforcement', 'EBUSY'],
    [expect.anything(), 'Normal', 'NodeAllocatableEnforced', 'Updated Node Allocatable limit across pods'],
  ]);
  expect(limitPods).toHaveBeenCalledTimes(2);
});

test('refuses a reserved cgroup that does not exist', () => {
  const fields = { enforceNodeAllocatable: ['kube-reserved'], kubeReservedCgroup: '/absent' };
  expect(() => setUp(fields)).toThrow('the cgroup /absent does not exist');
});
