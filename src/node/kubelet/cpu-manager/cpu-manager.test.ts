import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { podRequests } from '../../../kube/api/helpers/resource-amounts.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { formatCpuSet, parseCpuSet } from '../config/cpu-set.ts';
import { kubeletConfig } from '../config/load.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { assignCpus } from './assignment.ts';
import { cpuCheckpoint } from './checkpoint.ts';
import { CpuManager } from './manager.ts';
import { readTopology, takeCpus } from './topology.ts';

/** Two sockets with four cores each; CPU n + 8 is the second thread of CPU n. */
const topology = Array.from({ length: 16 }, (_, id) => ({ id, core: id % 8, socket: id % 8 < 4 ? 0 : 1 }));
const sized = (name: string, cpu: number, more = {}) => {
  const amounts = { cpu: String(cpu), memory: '1Mi' };
  return container(name, { resources: { requests: amounts, limits: amounts }, ...more });
};
const guaranteed = (uid: string, cpu: number) => pod({ containers: [sized('c', cpu)] }, { uid });

test('reads the topology of the CPUs that are online and allowed', () => {
  const files: Record<string, string> = {
    '/proc/self/status': 'Cpus_allowed:\tfe\nCpus_allowed_list:\t1-7\nMems_allowed_list:\t0',
    '/sys/devices/system/cpu/online': '0-2',
    '/sys/devices/system/cpu/cpu2/topology/thread_siblings_list': '0,2',
    '/sys/devices/system/cpu/cpu2/topology/physical_package_id': '1',
  };
  expect(readTopology((file) => files[file] ?? '')).toEqual([
    { id: 1, core: 1, socket: 0 },
    { id: 2, core: 0, socket: 1 },
  ]);
});

test.each([
  ['a whole core', '0-15', 2, false, '0,8'],
  ['the thread of a split core', '0-7,8-10,12-15', 1, false, '3'],
  ['the fullest socket that is enough', '0-4,8-12', 2, false, '4,12'],
  ['one socket rather than two', '0,4-8,12-15', 4, false, '4-5,12-13'],
  ['several sockets', '0-15', 10, false, '0,4-8,12-15'],
  ['nothing if too few are free', '0-2', 4, false, undefined],
  ['no half core with full-pcpus-only', '0-15', 3, true, undefined],
  ['no threads of different cores with full-pcpus-only', '0-7', 2, true, undefined],
])('takes %s', (_, free, count, wholeCores, expected) => {
  const taken = takeCpus(topology, new Set(parseCpuSet(free)), count, wholeCores);
  expect(taken && formatCpuSet(taken)).toBe(expected);
});

test('containers that run together share no CPU, and a pod holds exactly what it requests', () => {
  const cpus = fc.integer({ min: 1, max: 3 });
  const inits = fc.array(fc.tuple(cpus, fc.boolean()), { maxLength: 3 });
  const property = fc.property(inits, fc.array(cpus, { minLength: 1, maxLength: 2 }), (init, main) => {
    const initContainers = init.map(([n, isSidecar], i) =>
      sized(`i${i}`, n, isSidecar ? { restartPolicy: 'Always' } : {}),
    );
    const one = pod({ initContainers, containers: main.map((n, i) => sized(`c${i}`, n)) });
    const result = assignCpus({ pod: one, topology, free: new Set(parseCpuSet('0-15')), wholeCores: false });
    if ('reason' in result) throw new Error(result.message);
    const sidecars = (end?: number) => initContainers.slice(0, end).filter((c) => c.restartPolicy);
    for (const together of [
      [...sidecars(), ...one.spec.containers],
      ...initContainers.map((c, i) => [...sidecars(i), c]),
    ]) {
      const wanted = together.reduce((sum, c) => sum + Number(c.resources.requests?.cpu), 0);
      expect(new Set(together.flatMap(({ name }) => result.get(name) ?? [])).size).toBe(wanted);
    }
    expect(new Set([...result.values()].flat()).size).toBe(podRequests(one).milliCpu / 1000);
  });
  fc.assert(property, { numRuns: 500 });
});

describe('the manager', () => {
  function node() {
    const dir = mkdtempSync(join(tmpdir(), 'cpu-manager-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const file = join(dir, 'cpu_manager_state');
    const clock = new FakeClock();
    const pods = new Map<string, Pod>();
    const cpusets: Record<string, string> = {};
    const corrupted: string[] = [];
    let manager: CpuManager | undefined;
    async function restart(fields: object = {}) {
      manager?.stop();
      manager = new CpuManager({
        config: kubeletConfig({ cpuManagerPolicy: 'static', systemReserved: { cpu: '1500m' }, ...fields }),
        topology,
        clock,
        log: silent,
        recorder: { event() {} },
        checkpoint: cpuCheckpoint(file),
        reportCorruption: (name) => void corrupted.push(name),
        isActive: (uid) => pods.has(uid),
        runningContainers: () => [...pods.keys()].map((uid) => ({ podUid: uid, name: 'c', id: uid })),
        currentCpus: async ({ metadata }) => new Map([['c', parseCpuSet(cpusets[metadata.uid] ?? '')]]),
        setCpus: async (id, cpuset) => void Object.assign(cpusets, { [id]: cpuset }),
      });
      manager.start();
      for (const one of [...pods.values()].reverse()) await manager.admit(one, true);
      await clock.advance(10_000);
      return manager;
    }
    async function run(one: Pod) {
      const { uid } = one.metadata;
      pods.set(uid, one);
      const refusal = await manager?.admit(one, false);
      if (refusal) return pods.delete(uid) && refusal.reason;
      cpusets[uid] = manager?.confine(uid, 'c', {}).cpusetCpus ?? '';
      await clock.advance(1000);
      return undefined;
    }
    return { file, clock, pods, cpusets, corrupted, restart, run };
  }

  async function busyNode() {
    const busy = node();
    const manager = await busy.restart();
    for (const one of [guaranteed('shared', 0.5), guaranteed('a', 2), guaranteed('b', 4)]) await busy.run(one);
    return { ...busy, manager };
  }
  const assigned = { shared: '0,4-8,12-15', a: '1,9', b: '2-3,10-11' };

  test('shrinks the shared pool for exclusive CPUs, and grows it when they are free', async () => {
    const { cpusets, pods, clock, run, manager } = await busyNode();
    expect(cpusets).toEqual(assigned);
    expect([manager.usesQuota('a'), manager.usesQuota('shared', 'c')]).toEqual([false, true]);
    expect(await run(guaranteed('large', 9))).toBe('UnexpectedAdmissionError');
    pods.delete('b');
    await clock.advance(10_000);
    expect(cpusets.shared).toBe('0,2-8,10-15');
  });

  test.each<[string, (text: string) => string]>([
    ['intact', (text) => text],
    ['empty', () => ''],
    ['truncated', (text) => text.slice(0, 70)],
    ['altered', (text) => text.replace('"1,9"', '"4,9"')],
  ])('keeps all assignments across a restart when the checkpoint is %s', async (state, damage) => {
    const { cpusets, corrupted, file, restart } = await busyNode();
    writeFileSync(file, damage(readFileSync(file, 'utf8')));
    await restart();
    expect(cpusets).toEqual(assigned);
    expect(cpuCheckpoint(file).load().value?.size).toBe(2);
    expect(corrupted).toEqual(state === 'intact' ? [] : ['cpu_manager_state']);
  });

  test('follows a change of the reserved CPUs, the options and the policy without a drain', async () => {
    const { cpusets, file, restart } = await busyNode();
    await restart({ reservedSystemCPUs: '1', cpuManagerPolicyOptions: { 'strict-cpu-reservation': 'true' } });
    expect(cpusets).toEqual({ shared: '4-7,9,12-15', a: '0,8', b: assigned.b });
    await restart({ cpuManagerPolicy: 'none' });
    expect([cpusets, existsSync(file)]).toEqual([{ shared: '0-15', a: '0-15', b: '0-15' }, false]);
    await expect(restart({ reservedSystemCPUs: '16' })).rejects.toThrow("not a subset of this node's CPUs, 0-15");
  });

  test('refuses only resizes that change the number of exclusive CPUs', async () => {
    const manager = await node().restart();
    const refuses = (from: number, to: number) => !!manager.resizeRefusal(guaranteed('a', to), guaranteed('a', from));
    expect([refuses(1, 2), refuses(0.5, 1), refuses(1, 1), refuses(0.2, 0.5)]).toEqual([true, true, false, false]);
  });
});
