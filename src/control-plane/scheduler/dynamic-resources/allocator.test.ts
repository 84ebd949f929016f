import { expect, test } from 'vitest';
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import type { Device, DeviceRequest, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import { makeNode } from '../fixtures.testing.ts';
import {
  allocate,
  DRIVER,
  exactly,
  makeClaim,
  makeClass,
  makeSlice,
  selector,
  type TestCluster,
} from './fixtures.testing.ts';

const node = makeNode({ name: 'n1', labels: { rack: 'a' } });

/** "request device" for each device, by claim; or the refusal or error. */
function ask(world: TestCluster, claims: readonly ResourceClaim[] | DeviceRequest, on: Node = node): unknown {
  const answer = allocate(world, Array.isArray(claims) ? claims : [makeClaim('c', [claims as DeviceRequest])], on);
  if ('refusal' in answer) return answer.refusal;
  if ('error' in answer) return answer.error;
  return answer.results.map(({ devices }) => devices.results?.map(({ request, device }) => `${request} ${device}`));
}

const none = 'cannot allocate all claims';

test('does not allocate devices of other nodes', () => {
  const slices = [makeSlice('s', ['gpu-0'])];
  expect(ask({ slices }, exactly('r'))).toEqual([['r gpu-0']]);
  expect(ask({ slices }, exactly('r'), makeNode({ name: 'n2' }))).toBe(none);
});

test("uses a pool's newest generation once all its slices exist", () => {
  const of = (name: string, generation: number, resourceSliceCount: number, device: string) =>
    makeSlice(name, [device], { pool: { name: 'n1', generation, resourceSliceCount } });
  expect(ask({ slices: [of('a', 1, 1, 'old'), of('b', 2, 1, 'new')] }, exactly('r'))).toEqual([['r new']]);
  expect(ask({ slices: [of('a', 1, 1, 'old'), of('b', 2, 2, 'new')] }, exactly('r'))).toBe(none);
  expect(ask({ slices: [of('a', 1, 1, 'old'), of('b', 2, 2, 'new'), of('c', 2, 2, 'more')] }, exactly('r'))).toEqual([
    ['r new'],
  ]);
});

test('does not allocate from a pool with duplicate devices', () => {
  const pool = { name: 'n1', generation: 1, resourceSliceCount: 2 };
  const twice = [makeSlice('a', ['gpu-0', 'gpu-1'], { pool }), makeSlice('b', ['gpu-0'], { pool })];
  expect(ask({ slices: twice }, exactly('r'))).toBe('invalid resource pools were encountered');
  const other = makeSlice('c', ['gpu-9'], { pool: { name: 'other', generation: 1, resourceSliceCount: 1 } });
  expect(ask({ slices: [...twice, other] }, exactly('r'))).toEqual([['r gpu-9']]);
});

test('allocationMode All needs every matching device to be free', () => {
  const all = exactly('r', { allocationMode: 'All' });
  const slices = [makeSlice('s', ['a', 'b', 'c'])];
  expect(ask({ slices }, all)).toEqual([['r a', 'r b', 'r c']]);
  const inUse = { devices: { results: [{ request: 'r', driver: DRIVER, pool: 'n1', device: 'b' }] } };
  expect(ask({ slices, allocations: [inUse] }, all)).toBe(none);
  expect(ask({ slices: [makeSlice('s', [])] }, all)).toBe(none);
  const pool = { name: 'late', generation: 1, resourceSliceCount: 2 };
  expect(ask({ slices: [...slices, makeSlice('t', ['d'], { pool })] }, all)).toBe(
    `claim default/c, request r: asks for all devices, but resource pool ${DRIVER}/late is currently being updated`,
  );
});

test('allocationMode All with an unsatisfied constraint is an error', () => {
  const on = (name: string, numa: number): Device => ({ name, attributes: { numa: { int: numa } } });
  const all = exactly('r', { allocationMode: 'All' });
  const claim = makeClaim('c', [all], { constraints: [{ matchAttribute: `${DRIVER}/numa` }] });
  expect(ask({ slices: [makeSlice('s', [on('a', 1), on('b', 1)])] }, [claim])).toEqual([['r a', 'r b']]);
  expect(ask({ slices: [makeSlice('s', [on('a', 1), on('b', 2)])] }, [claim])).toBe(
    `claim default/c, request r: cannot add device ${DRIVER}/n1/b because a claim constraint would not be satisfied`,
  );
});

test('a failing selector aborts with an error that names its claim or class', () => {
  const slices = [makeSlice('s', ['a'])];
  const broken = [selector(`device.attributes["${DRIVER}"].size > 1`)];
  expect(ask({ slices }, exactly('r', { selectors: broken }))).toBe(
    'claim default/c: selector #0: CEL runtime error: no such key: size',
  );
  expect(ask({ slices, classes: [makeClass('gpu', { selectors: broken })] }, exactly('r'))).toBe(
    'class gpu: selector #0: CEL runtime error: no such key: size',
  );
  expect(ask({ slices }, exactly('r', { selectors: [selector('?')] }))).toMatch(
    /^claim default\/c: selector #0: CEL compile error: compilation failed: /,
  );
});

test('limits a claim to 32 devices, and tries alternatives that need fewer', () => {
  const slices = [
    makeSlice(
      's',
      Array.from({ length: 60 }, (_, i) => `gpu-${i}`),
    ),
  ];
  expect(ask({ slices }, exactly('r', { count: 33 }))).toBe(
    'claim default/c: number of requested devices 33 exceeds the claim limit of 32',
  );
  const either: DeviceRequest = {
    name: 'r',
    firstAvailable: [
      { name: 'many', deviceClassName: 'gpu', allocationMode: 'ExactCount', count: 20 },
      { name: 'few', deviceClassName: 'gpu', allocationMode: 'ExactCount', count: 1 },
    ],
  };
  const [devices] = ask({ slices }, [makeClaim('c', [exactly('first', { count: 20 }), either])]) as string[][];
  expect(devices).toHaveLength(21);
  expect(devices?.at(-1)).toBe('r/few gpu-20');
});

test('a later alternative that asks for all devices gets them all', () => {
  const either: DeviceRequest = {
    name: 'r',
    firstAvailable: [
      { name: 'three', deviceClassName: 'gpu', allocationMode: 'ExactCount', count: 3 },
      { name: 'all', deviceClassName: 'gpu', allocationMode: 'All' },
    ],
  };
  expect(ask({ slices: [makeSlice('s', ['a', 'b'])] }, [makeClaim('c', [either])])).toEqual([['r/all a', 'r/all b']]);
});

test('supports per-device node selection', () => {
  const nodeSelector = (rack: string) => ({
    nodeSelectorTerms: [{ matchExpressions: [{ key: 'rack', operator: 'In' as const, values: [rack] }] }],
  });
  const devices: Device[] = [
    { name: 'a', nodeName: 'n2' },
    { name: 'b', nodeSelector: nodeSelector('b') },
    { name: 'c', nodeSelector: nodeSelector('a') },
    { name: 'd', allNodes: true },
  ];
  const slices = [makeSlice('s', devices, { perDeviceNodeSelection: true })];
  expect(ask({ slices }, exactly('r', { count: 2 }))).toEqual([['r c', 'r d']]);
  expect(ask({ slices }, exactly('r', { count: 3 }))).toBe(none);
  const answer = allocate({ slices }, [makeClaim('c', [exactly('r', { count: 2 })])], node);
  expect(answer).toMatchObject({ results: [{ nodeSelector: nodeSelector('a') }] });
  expect(
    allocate({ slices: [makeSlice('s', ['x'], { allNodes: true })] }, [makeClaim('c', [exactly('r')])], node),
  ).toEqual({
    results: [{ devices: { results: [{ request: 'r', driver: DRIVER, pool: 'n1', device: 'x' }] } }],
  });
});

test('devices with binding conditions are tried last and bind to their node', () => {
  const slow: Device = {
    name: 'a',
    bindsToNode: true,
    bindingConditions: ['attached'],
    bindingFailureConditions: ['broken'],
  };
  const fabric = makeSlice('s', [slow], { allNodes: true, pool: { name: 'a', generation: 1, resourceSliceCount: 1 } });
  expect(ask({ slices: [fabric, makeSlice('t', ['b'])] }, exactly('r'))).toEqual([['r b']]);
  expect(allocate({ slices: [fabric] }, [makeClaim('c', [exactly('r')])], node)).toMatchObject({
    results: [
      {
        devices: { results: [{ bindingConditions: ['attached'], bindingFailureConditions: ['broken'] }] },
        nodeSelector: {
          nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n1'] }] }],
        },
      },
    ],
  });
});

test.each([
  [{ default: '1Gi', validRange: { min: '1Gi', step: '2Gi', max: '7Gi' } }, undefined, '1Gi'],
  [{ default: '1Gi', validRange: { min: '1Gi', step: '2Gi', max: '7Gi' } }, '10Mi', '1Gi'],
  [{ default: '1Gi', validRange: { min: '1Gi', step: '2Gi', max: '7Gi' } }, '4Gi', '5Gi'],
  [{ default: '1Gi', validRange: { min: '1Gi', step: '2Gi', max: '7Gi' } }, '7169Mi', undefined],
  [{ default: '2Gi', validValues: ['2Gi', '4Gi'] }, '3Gi', '4Gi'],
  [{ default: '2Gi', validValues: ['2Gi', '4Gi'] }, '5Gi', undefined],
  [undefined, '3Gi', '3Gi'],
  [undefined, '9Gi', undefined],
  [undefined, undefined, '8Gi'],
])('with the policy %j a request for %s consumes %s of a shared device', (requestPolicy, memory, expected) => {
  const capacity = { memory: { value: '8Gi', ...(requestPolicy && { requestPolicy }) } };
  const slices = [makeSlice('s', [{ name: 'a', allowMultipleAllocations: true, capacity }])];
  const claim = makeClaim('c', [exactly('r', memory ? { capacity: { requests: { memory } } } : {})]);
  const result = { request: 'r', driver: DRIVER, pool: 'n1', device: 'a', shareID: 'share-1' };
  expect(allocate({ slices }, [claim], node)).toMatchObject(
    expected
      ? { results: [{ devices: { results: [{ ...result, consumedCapacity: { memory: expected } }] } }] }
      : { refusal: none },
  );
});

test("the result has each class configuration once, then the claim's", () => {
  const config = (name: string) => ({ opaque: { driver: DRIVER, parameters: { name } } });
  const classes = [makeClass('gpu', { config: [config('class')] }), makeClass('other', { config: [config('other')] })];
  const choice: DeviceRequest = {
    name: 'r3',
    firstAvailable: ['other', 'gpu'].map((deviceClassName) => ({
      name: deviceClassName,
      deviceClassName,
      allocationMode: 'ExactCount',
      count: deviceClassName === 'gpu' ? 1 : 9,
    })),
  };
  const claim = makeClaim('c', [exactly('r1'), exactly('r2'), choice], {
    config: [
      config('all'),
      { requests: ['r1', 'r2'], ...config('two') },
      { requests: ['r3/other'], ...config('not chosen') },
      { requests: ['r3/gpu'], ...config('chosen') },
    ],
  });
  expect(allocate({ slices: [makeSlice('s', ['a', 'b', 'c'])], classes }, [claim], node)).toMatchObject({
    results: [
      {
        devices: {
          config: [
            { source: 'FromClass', requests: ['r1', 'r2', 'r3/gpu'], ...config('class') },
            { source: 'FromClaim', ...config('all') },
            { source: 'FromClaim', requests: ['r1', 'r2'], ...config('two') },
            { source: 'FromClaim', requests: ['r3/gpu'], ...config('chosen') },
          ],
        },
      },
    ],
  });
});

test('fails fast when one of many equivalent devices is missing', () => {
  let looks = 0;
  // Four boards of eight devices, and a request for nine on one board.
  const devices = Array.from({ length: 32 }, (_, i) => ({ name: `gpu-${i}`, attributes: { board: { int: i % 4 } } }));
  const claim = makeClaim('c', [exactly('r', { count: 9 })], { constraints: [{ matchAttribute: `${DRIVER}/board` }] });
  expect(ask({ slices: [makeSlice('s', devices)], now: () => looks++ }, [claim])).toBe(none);
  expect(looks).toBeLessThan(20);
});

test('times out an exponential search', () => {
  // No two devices are equivalent, and each partial allocation looks valid until the last device.
  const devices = Array.from({ length: 40 }, (_, i) => ({
    name: `gpu-${i}`,
    attributes: { id: { int: i }, board: { int: i % 2 } },
    consumesCounters: [{ counterSet: 'power', counters: { watts: { value: String(100 + i) } } }],
  }));
  const pool = { name: 'n1', generation: 1, resourceSliceCount: 2 };
  const sharedCounters = [{ name: 'power', counters: { watts: { value: '2000' } } }];
  const slices = [makeSlice('s', devices, { pool }), makeSlice('t', [], { pool, sharedCounters })];
  const claim = makeClaim('c', [exactly('r', { count: 20 })]);
  const began = performance.now();
  expect(ask({ slices, now: () => (performance.now() - began) / 50 }, [claim])).toBe(
    'timed out trying to allocate devices',
  );
});

test('selector evaluation times out, and later attempts resume from the cached results', () => {
  const devices = Array.from({ length: 30 }, (_, i) => ({ name: `gpu-${i}`, attributes: { id: { int: i } } }));
  const slices = [makeSlice('s', devices)];
  const request = exactly('r', { selectors: [selector(`device.attributes["${DRIVER}"].id == 29`)] });
  let ms = 0;
  const answers = Array.from({ length: 10 }, () => ask({ slices, now: () => (ms += 0.1) }, request));
  expect(answers[0]).toBe('timed out evaluating device selectors; the next attempt continues');
  expect(answers.at(-1)).toEqual([['r gpu-29']]);
});
