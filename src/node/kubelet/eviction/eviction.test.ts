import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Pod, PodSpec } from '../../../kube/api/core/v1.gen.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { metricsText } from '../../../lib/metrics.ts';
import { kubeletConfig } from '../config/load.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { KubeletMetrics } from '../metrics/kubelet-metrics.ts';
import { EvictionManager } from './manager.ts';
import { evictionMessage, exceededStorageLimit, rank } from './ranking.ts';
import { configuredThresholds, metThresholds, type Observations } from './thresholds.ts';
import { diskUsage, type MeasuredPod } from './usage.ts';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

const one = (name: string, requests: Record<string, string> = {}, more: Partial<PodSpec> = {}): Pod =>
  pod({ containers: [container('c', { resources: { requests } })], ...more }, { name, uid: name });
const uses = (memory: number, disk = 0): MeasuredPod => ({
  memory,
  disk,
  inodes: 1,
  processes: 1,
  containers: [{ name: 'c', memory, disk }],
  emptyDirs: new Map(),
});
const low: Observations = { 'memory.available': { available: 50 * MIB, capacity: 4 * GIB } };
const met = (seen: Observations, config = {}) =>
  metThresholds(configuredThresholds(kubeletConfig(config)), seen, [], 0);
const [memory] = met(low);

describe('met thresholds', () => {
  it.each<[string, Observations, string]>([
    ['nothing', { 'memory.available': { available: 100 * MIB, capacity: GIB } }, ''],
    ['memory', low, 'MemoryPressure'],
    ['disk at the threshold', { 'nodefs.available': { available: 5, capacity: 100 } }, ''],
    ['disk', { 'nodefs.available': { available: 4, capacity: 100 } }, 'DiskPressure'],
    ['imagefs', { 'imagefs.available': { available: 4, capacity: 100 } }, 'DiskPressure'],
    ['inodes', { 'nodefs.inodesFree': { available: 4, capacity: 100 } }, 'DiskPressure'],
    ['processes', { 'pid.available': { available: 1, capacity: 100 } }, 'PIDPressure'],
  ])('%s', (_, seen, expected) =>
    expect(
      met(seen)
        .map((s) => s.condition)
        .join(),
    ).toBe(expected),
  );
});

describe('ranking', () => {
  if (!memory) throw new Error('the memory is low');
  const order = (pods: Pod[], usage: Record<string, MeasuredPod>) =>
    rank(pods, new Map(Object.entries(usage)), memory).map((p) => p.metadata.name);

  it('orders by exceeded requests, then priority, then usage', () => {
    const within = one('within', { memory: '2Gi' });
    const high = one('high', { memory: '1Mi' }, { priority: 10 });
    const [much, some] = [one('much', { memory: '100Mi' }), one('some', { memory: '600Mi' })];
    expect(
      order([within, high, some, much], {
        within: uses(GIB),
        high: uses(GIB),
        some: uses(700 * MIB),
        much: uses(500 * MIB),
      }),
    ).toEqual(['much', 'some', 'high', 'within']);
  });

  it('puts pods without stats first', () => {
    expect(order([one('a'), one('b')], { a: uses(GIB) })).toEqual(['b', 'a']);
  });

  it('orders by priority, then process count, under PID pressure', () => {
    const [pids = memory] = met({ 'pid.available': { available: 1, capacity: 100 } });
    const usage = new Map(
      Object.entries({ few: 2, many: 50, high: 90 }).map(([uid, processes]) => [uid, { ...uses(0), processes }]),
    );
    const ranked = rank([one('high', {}, { priority: 1 }), one('few'), one('many')], usage, pids);
    expect(ranked.map((p) => p.metadata.name)).toEqual(['many', 'few', 'high']);
  });

  it('the eviction message has the threshold and container usage', () => {
    expect(evictionMessage(one('a', { memory: '1Mi' }), uses(500 * MIB), memory)).toBe(
      'The node was low on resource: memory. Threshold quantity: 100Mi, available: 50Mi. ' +
        'Container c was using 500Mi, request is 1Mi, has larger consumption of memory. ',
    );
    expect(evictionMessage(one('a'), uses(MIB), memory)).toContain('Container c was using 1Mi, request is 0, ');
  });
});

describe('ephemeral storage limits', () => {
  const limited = pod({
    containers: [container('c', { resources: { limits: { 'ephemeral-storage': '10Mi' } } }), container('d')],
    volumes: [{ name: 'v', emptyDir: { sizeLimit: '1Mi' } }],
  });
  it.each<[string, MeasuredPod, number, string | undefined]>([
    ['are not exceeded', uses(0, MIB), MIB, undefined],
    ['of a volume', uses(0), 2 * MIB, 'Usage of EmptyDir volume "v" exceeds the limit "1Mi". '],
    [
      'of the pod',
      uses(0, 11 * MIB),
      0,
      'Pod ephemeral local storage usage exceeds the total limit of containers 10Mi. ',
    ],
    [
      'of a container',
      { ...uses(0), containers: [{ name: 'c', memory: 0, disk: 11 * MIB }] },
      0,
      'Container c exceeded its local ephemeral storage limit "10Mi". ',
    ],
  ])('%s', (_, usage, volume, expected) => {
    expect(exceededStorageLimit(limited, usage, new Map([['v', volume]]))?.message).toBe(expected);
  });

  it.each([
    [36, undefined],
    [37, 'ephemeralcontainerfs.limit'],
  ] as const)('of a sidecar in 1.%i give the signal %s', (minor, signal) => {
    const limited = (name: string, limit: string) =>
      container(name, { resources: { limits: { 'ephemeral-storage': limit } } });
    const of = pod({
      containers: [limited('main', '1Gi')],
      initContainers: [{ ...limited('c', '1Mi'), restartPolicy: 'Always' }],
    });
    expect(exceededStorageLimit(of, uses(0, 2 * MIB), new Map(), minor)?.signal).toBe(signal);
  });

  it('are measured without following links', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'skiff-usage-'));
    try {
      await mkdir(join(dir, 'a'));
      await writeFile(join(dir, 'a', 'file'), Buffer.alloc(100_000));
      await symlink('/usr', join(dir, 'link'));
      const { bytes, inodes } = await diskUsage(dir);
      expect(inodes).toBe(4);
      expect(bytes).toBeGreaterThanOrEqual(100_000);
      expect(bytes).toBeLessThan(200_000);
      expect(await diskUsage(join(dir, 'none'))).toEqual({ bytes: 0, inodes: 0 });
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});

describe('the manager', () => {
  let clock: FakeClock;
  let seen: Observations;
  let log: string[];
  let present: Set<string>;
  let manager: EvictionManager;
  let metrics: KubeletMetrics;
  /** Bytes of disk by pod. Once it is set, reclaiming frees nothing. */
  let disk: Record<string, number> | undefined;
  const pods = [
    one('calm', { memory: '1Gi' }),
    one('greedy', {}, { terminationGracePeriodSeconds: 90 }),
    one('critical', {}, { priority: 2_000_000_000 }),
  ];

  function configure(fields: Partial<KubeletConfig>, whileMeasuring = () => {}) {
    clock = new FakeClock();
    [seen, log, present, disk] = [{}, [], new Set(['greedy']), undefined];
    metrics = new KubeletMetrics(clock);
    manager = new EvictionManager({
      metrics,
      config: kubeletConfig(fields),
      podsMemory: async () => seen['allocatableMemory.available'],
      clock,
      log: silent,
      recorder: {
        event: (_object, _type, reason) => void log.push(reason),
        as() {
          return this;
        },
      },
      node: { kind: 'Node', name: 'n', uid: 'n' },
      observe: () => seen,
      async measure() {
        whileMeasuring();
        return new Map(pods.map((p) => [p.metadata.uid ?? '', uses(500 * MIB, disk?.[p.metadata.name])]));
      },
      pods: () => pods.filter((p) => p.metadata.name !== 'greedy' || present.has('greedy')),
      evict: (p, why) => void log.push(`evict ${p.metadata.name} in ${why.maxGraceSeconds} s`),
      isPresent: (uid) => present.has(uid),
      reclaimDisk: async () => {
        log.push('reclaim');
        if (!disk) seen = {};
      },
    });
    manager.start();
  }
  beforeEach(() => configure({}));
  afterEach(() => manager.stop());

  it('evicts one pod at a time, waiting until it is gone', async () => {
    await clock.advance(10_000);
    expect(log).toEqual([]);
    seen = low;
    await clock.advance(20_000);
    expect(log).toEqual(['EvictionThresholdMet', 'Evicted', 'evict greedy in 1 s']);
    present.clear();
    await clock.advance(10_000);
    expect(log.at(-1)).toBe('evict calm in 1 s');
  });

  it('counts evictions by signal, in series that exist before the first', async () => {
    const series = 'kubelet_evictions{eviction_signal="memory.available"}';
    expect(metricsText(metrics.kubelet)).toContain(`${series} 0\n`);
    expect(metricsText(metrics.kubelet)).toContain('kubelet_evictions{eviction_signal="emptydirfs.limit"} 0\n');
    seen = low;
    await clock.advance(20_000);
    expect(metricsText(metrics.kubelet)).toContain(`${series} 1\n`);
  });

  const available = (bytes: number) => ({ 'memory.available': { available: bytes, capacity: 4 * GIB } });
  const evictions = () => log.filter((line) => line.startsWith('evict '));
  const soft = { evictionSoft: { 'memory.available': '25%' }, evictionSoftGracePeriod: { 'memory.available': '30s' } };

  it('reports a soft threshold at once, and evicts only if it is met throughout its grace period', async () => {
    configure({ ...soft, evictionMaxPodGracePeriod: 60 });
    for (const bytes of [900 * MIB, 900 * MIB, 2 * GIB, 900 * MIB, 900 * MIB, 900 * MIB]) {
      seen = available(bytes);
      await clock.advance(10_000);
      expect([manager.has('MemoryPressure'), evictions()]).toEqual([true, []]);
    }
    await clock.advance(70_000);
    expect(evictions()).toEqual(['evict greedy in 60 s']);
    seen = low;
    await clock.advance(10_000);
    expect(evictions()).toEqual(['evict greedy in 60 s', 'evict greedy in 1 s']);
  });

  it.each([
    [0, 1],
    [-1, 90],
    [600, 90],
  ])('with evictionMaxPodGracePeriod %i, a soft eviction takes %i s', async (evictionMaxPodGracePeriod, seconds) => {
    configure({ ...soft, evictionMaxPodGracePeriod });
    seen = available(900 * MIB);
    await clock.advance(40_000);
    expect(evictions()).toEqual([`evict greedy in ${seconds} s`]);
  });

  it('evicts until the minimum reclaim is reached', async () => {
    configure({ evictionMinimumReclaim: { 'memory.available': '400Mi' } });
    for (const bytes of [200 * MIB, 50 * MIB, 200 * MIB, 500 * MIB]) {
      seen = available(bytes);
      await clock.advance(10_000);
      if (evictions().length > 0) present.clear();
    }
    expect(evictions()).toEqual(['evict greedy in 1 s', 'evict calm in 1 s']);
  });

  it('evicts when pods near their common limit, although the host has memory', async () => {
    seen = { ...available(3 * GIB), 'allocatableMemory.available': { available: MIB, capacity: GIB } };
    await clock.advance(10_000);
    expect(evictions()).toEqual(['evict greedy in 1 s']);
  });

  it.each([
    [{}, true, 0],
    [{ 'pid.available': '10%' }, true, 1],
    [{ 'pid.available': '100%' }, false, 0],
  ])('with 1 %% of PIDs left and evictionHard %j', async (evictionHard, hasPressure, count) => {
    configure({ evictionHard });
    seen = { 'pid.available': { available: 1, capacity: 100 } };
    await clock.advance(10_000);
    expect([manager.has('PIDPressure'), evictions().length]).toEqual([hasPressure, count]);
  });

  it('evicts nothing if the pressure has passed while pods were measured', async () => {
    configure({}, () => {
      seen = available(2 * GIB);
    });
    seen = low;
    await clock.advance(10_000);
    expect(log).toEqual(['EvictionThresholdMet']);
  });

  it('reclaims disk space before evicting pods', async () => {
    seen = { 'nodefs.available': { available: 1, capacity: 100 } };
    await clock.advance(10_000);
    expect(log).toEqual(['EvictionThresholdMet', 'reclaim']);
  });

  async function withFreeDisk(...mebibytes: number[]) {
    for (const free of mebibytes) {
      seen = { 'nodefs.available': { available: free * MIB, capacity: 20 * GIB } };
      await clock.advance(10_000);
    }
    return evictions();
  }

  it('evicts no small pod from a disk that something else has filled', async () => {
    disk = { greedy: 10 * MIB, calm: MIB };
    expect(await withFreeDisk(9000, 0, 0, 0, 1000, 9000, 500, 495)).toEqual([]);
    expect(manager.has('DiskPressure')).toBe(true);
    seen = { 'nodefs.inodesFree': { available: 0, capacity: 1000 } };
    await clock.advance(20_000);
    expect(evictions()).toEqual([]);
  });

  it('evicts a pod that uses 1 % of the disk threshold, and spares the small one after it', async () => {
    disk = { greedy: 11 * MIB };
    expect(await withFreeDisk(0)).toEqual(['evict greedy in 1 s']);
    present.clear();
    expect(await withFreeDisk(11, 11, 11)).toEqual(['evict greedy in 1 s']);
  });

  it('evicts small pods for as long as the disk keeps filling', async () => {
    disk = { greedy: MIB };
    expect(await withFreeDisk(900, 895)).toEqual([]);
    expect(await withFreeDisk(889)).toEqual(['evict greedy in 1 s']);
    present.clear();
    expect(await withFreeDisk(885, 885, 885)).toEqual(['evict greedy in 1 s']);
  });

  it('rejects new pods until five minutes after the pressure ends', async () => {
    seen = low;
    await clock.advance(10_000);
    seen = {};
    expect(manager.refuses(one('new'))).toEqual({
      reason: 'Evicted',
      message: 'The node had condition: [MemoryPressure]. ',
    });
    expect(manager.refuses(one('asks', { memory: '1Mi' }))).toBeUndefined();
    const tolerations = [{ key: 'node.kubernetes.io/memory-pressure', operator: 'Exists' as const }];
    expect(manager.refuses(one('tolerates', {}, { tolerations }))).toBeUndefined();
    expect(manager.refuses(one('critical', {}, { priority: 2_000_000_000 }))).toBeUndefined();
    await clock.advance(299_000);
    expect(manager.has('MemoryPressure')).toBe(true);
    await clock.advance(10_000);
    expect([manager.has('MemoryPressure'), manager.refuses(one('new'))]).toEqual([false, undefined]);
  });
});
