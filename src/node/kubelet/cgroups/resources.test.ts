import { describe, expect, it } from 'vitest';
import type { PodSpec, ResourceRequirements } from '../../../kube/api/core/v1.gen.ts';
import { qosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { linuxResources } from '../runtime/container-resources.ts';
import { containerResources, cpuShares, oomScoreAdjustment, podResources } from './resources.ts';

const GIB = 1024 ** 3;
const needs = (name: string, resources: ResourceRequirements, more = {}) => container(name, { resources, ...more });
const full = { requests: { cpu: '1', memory: '1Gi' }, limits: { cpu: '1', memory: '1Gi' } };

describe('quality of service', () => {
  it.each<[string, ResourceRequirements[], string]>([
    ['no resources', [{}], 'BestEffort'],
    ['a zero request', [{ requests: { cpu: '0' } }], 'BestEffort'],
    [
      'equal quantities in other units',
      [{ requests: { cpu: '1000m', memory: '1024Mi' }, limits: full.limits }],
      'Guaranteed',
    ],
    ['one of two containers', [full, {}], 'Burstable'],
    ['CPU alone', [{ requests: { cpu: '1' }, limits: { cpu: '1' } }], 'Burstable'],
    ['less than the limit', [{ ...full, requests: { cpu: '500m' } }], 'Burstable'],
  ])('%s: %#', (_, list, expected) => {
    expect(qosClass(pod({ containers: list.map((r, i) => needs(`c${i}`, r)) }).spec)).toBe(expected);
  });
});

it('sums containers and sidecars, or takes the largest init container', () => {
  const p = pod({
    initContainers: [
      needs('side', { requests: { cpu: '100m' } }, { restartPolicy: 'Always' }),
      needs('big', { requests: { cpu: '2', memory: '64Mi' } }),
    ],
    containers: [needs('a', { requests: { cpu: '500m', memory: '1Gi' } }), needs('b', { requests: { cpu: '500m' } })],
    overhead: { cpu: '10m' },
  });
  expect(podResources(p)).toEqual({
    cpuRequest: 2110,
    memoryRequest: GIB,
    cpuLimit: undefined,
    memoryLimit: undefined,
  });
  expect(podResources(pod({ containers: [needs('a', full), needs('b', full)] }))).toMatchObject({
    cpuLimit: 2000,
    memoryLimit: 2 * GIB,
  });
});

it.each([
  [0, 2],
  [1, 2],
  [100, 102],
  [1000, 1024],
  [1_000_000, 262_144],
])('%d millicores are %d shares', (milli, shares) => expect(cpuShares(milli)).toBe(shares));

it('turns limits into quotas and requests into shares', () => {
  const c = needs('a', { requests: { cpu: '100m' }, limits: { cpu: '500m', memory: '64Mi' } });
  expect(containerResources(pod({ containers: [c] }), c, 4 * GIB)).toEqual({
    cpuShares: 102,
    cpuQuota: 50_000,
    cpuPeriod: 100_000,
    memoryLimitInBytes: 64 * 1024 * 1024,
    oomScoreAdj: 999,
  });
});

it.each<[string, ResourceRequirements, Partial<PodSpec>, number]>([
  ['guaranteed', full, {}, -997],
  ['best effort', {}, {}, 1000],
  ['critical', {}, { priorityClassName: 'system-node-critical' }, -997],
  ['half of the memory', { requests: { memory: '2Gi' } }, {}, 500],
  ['all of the memory', { requests: { memory: '4Gi' } }, {}, 3],
  ['half of the memory at pod level', {}, { resources: { requests: { memory: '2Gi' } } }, 500],
])('oom_score_adj: %s', (_, resources, more, expected) => {
  const c = needs('a', resources);
  expect(oomScoreAdjustment(pod({ containers: [c], ...more }), c, 4 * GIB)).toBe(expected);
});

it('a sidecar has no higher oom_score_adj than the main containers', () => {
  const side = needs('side', { requests: { memory: '1Gi' } }, { restartPolicy: 'Always' });
  const served = [needs('a', { requests: { memory: '3Gi' } }), needs('b', { requests: { memory: '2Gi' } })];
  expect(oomScoreAdjustment(pod({ initContainers: [side], containers: served }), side, 4 * GIB)).toBe(500);
});

it('a container without a limit gets the pod-level limit', () => {
  const c = needs('a', { requests: { cpu: '100m' } });
  const whole = pod({ containers: [c], resources: { limits: { cpu: '1', memory: '1Gi' } } });
  expect(containerResources(whole, c, 4 * GIB)).toMatchObject({ cpuQuota: 100_000, memoryLimitInBytes: GIB });
});

it.each([
  ['1.2Gi', '0.1m', 1_288_490_189, 1000],
  ['1e30', '1e30', 2 ** 63 - 1024, 1e11],
])('limits of %s and %s CPU become values that the kernel takes', (memory, cpu, bytes, cpuQuota) => {
  const c = needs('a', { limits: { memory, cpu } });
  const p = pod({ containers: [c] });
  expect(containerResources(p, c, GIB)).toMatchObject({ memoryLimitInBytes: bytes, cpuQuota });
  expect(podResources(p).memoryLimit).toBe(bytes);
});

it("adds what a pod's devices take from the node to its cgroup and to those of its containers", () => {
  const limited = container('a', { resources: { requests: { cpu: '100m' }, limits: { cpu: '200m' } } });
  const extra = { cpu: '2', memory: '1Gi' };
  const extraNodeAllocatableResources = [
    { containerName: '', requests: extra, limits: extra },
    { containerName: 'a', limits: extra },
  ];
  const withDevice = { ...pod({ containers: [limited] }), status: { extraNodeAllocatableResources } };
  expect(podResources(withDevice)).toEqual({
    cpuRequest: 2100,
    cpuLimit: 2200,
    memoryRequest: 2 ** 30,
    memoryLimit: undefined,
  });
  const own = linuxResources(withDevice, limited, { capacity: 2 ** 33, swap: undefined, hugePages: [] });
  expect([own.cpuShares, own.cpuQuota, own.memoryLimitInBytes]).toEqual([102, 220_000, undefined]);
});
