import { expect, test } from 'vitest';
import type { Difference } from './compare.ts';
import { equivalentOf, equivalents } from './equivalents.ts';
import { verdictOf } from './judge.ts';
import { type Context, known } from './known.ts';

const key = 'a/p';
const pod = (spec: object = {}) => ({
  metadata: { namespace: 'a', name: 'p' },
  spec: { containers: [{ image: 'web' }], ...spec },
});
const node = (name: string, images: object[] = []) => ({ metadata: { name }, status: { images } });
const bound = (fields: object = {}, facts = {}) => ({
  decisions: [{ pod: key, node: 'n0', feasible: ['n0', 'n1'], ...fields }],
  facts,
});
const usage = { allocatable: [1000, 0], requested: [100, 0], score: 90 };
const claimant = pod({ resourceClaims: [{ resourceClaimName: 'p' }] });
const requests = [{ name: 'r', firstAvailable: [{ name: 'a' }, { name: 'b' }] }];

interface Example {
  readonly values: readonly [peer: string, skiff: string, wrong: string];
  readonly context: object;
  /** Each takes away a condition of the rule. */
  readonly misses: readonly [object, ...object[]];
}

const examples: Record<keyof typeof known, Example> = {
  images: {
    values: ['100,0', '48,0', '49,0'],
    context: { nodes: [node('n0', [{ names: ['web:latest'], sizeBytes: 1000 * 2 ** 20 }]), node('n1')] },
    misses: [{ titles: ['create Node', 'heartbeat'] }],
  },
  podLevelRequests: {
    values: ['90,90', '50,50', '40,40'],
    context: { pods: [pod({ resources: { requests: { cpu: '500m' } } })], peer: bound({ usage: [usage, usage] }) },
    misses: [{ pods: [pod()] }],
  },
  alternatives: {
    values: ['undefined', '174,200', '200,174'],
    context: {
      pods: [claimant],
      claims: [{ ...claimant, spec: { devices: { requests } } }],
      peer: bound({}, { 'devices a/p': 'r/b=n0/d0' }),
    },
    misses: [{ claims: [] }, { peer: bound({}, { 'devices a/p': 'r/a=n0/d0' }) }],
  },
  idleClaim: {
    values: ['none', 'r=n0/d0 for  on []', 'r=n0/d1 for  on []'],
    context: { pods: [claimant], before: { 'devices a/p': 'r=n0/d0 for  on []' } },
    misses: [{ pods: [pod()] }, { peer: { decisions: [] } }],
  },
  nominatedPod: {
    values: ['nominated to n2', 'n1', 'n0'],
    context: { peer: { asleep: [key] }, skiff: bound({ scores: { NodeAffinity: [0, 200] } }) },
    misses: [{ peer: { asleep: [] } }, { skiff: { decisions: [] } }],
  },
  errorBackoff: {
    values: ['fits', 'not woken', 'at once'],
    context: { before: { 'pod a/p': 'False SchedulerError: running "DynamicResources" filter plugin' } },
    misses: [{ before: { 'pod a/p': 'False Unschedulable: 0/2 nodes are available' } }, { before: {} }],
  },
};

test.for(Object.entries(known))('the rule %s excuses its difference, and no near miss', ([name, { about, reason }]) => {
  const { values, context, misses } = new Map(Object.entries(examples)).get(name) ?? expect.unreachable('no example');
  const difference = { about, key, peer: values[0], skiff: values[1] };
  const judge = (differences: Difference[], change = {}) => {
    const skiff = bound({ scores: { DynamicResources: differences[0]?.skiff.split(',').map(Number) } });
    const base = { profile: {}, pods: [pod()], titles: ['create Node'], peer: bound(), skiff };
    // The objects have only the fields that the rules read.
    const all: Context = JSON.parse(JSON.stringify({ ...base, ...context, ...change }));
    return verdictOf(differences, all);
  };
  const others: Difference[] = [
    { ...difference, key: 'a/other' },
    { ...difference, about: 'top score' },
  ];
  expect(judge([difference, ...others])).toMatchObject({ reasons: [reason], unexplained: others });
  expect(judge([{ ...difference, skiff: values[2] }]).reasons).toEqual([]);
  for (const miss of misses) expect(judge([difference], miss).reasons).toEqual([]);
});

const volume = (name: string, claimName: string) => ({ name, persistentVolumeClaim: { claimName } });
const ephemeral = (name: string) => ({ name, ephemeral: {} });
const greaterThan = (value: string) => ({ preference: { matchExpressions: [{ operator: 'Gt', values: [value] }] } });

/** Each value also has a near miss, which must reach the peer unchanged. */
const replacements: Record<keyof typeof equivalents, readonly [given: object, sent: object]> = {
  overflow: [
    { cpu: '100E', memory: '63Ti', 'ephemeral-storage': null, 'example.com/a': 1 },
    { cpu: '64Ti', memory: '63Ti', 'ephemeral-storage': null, 'example.com/a': 1 },
  ],
  unparsedPreference: [
    [greaterThan('word'), greaterThan('-1'), greaterThan('8')],
    [greaterThan('0'), greaterThan('8')],
  ],
  claimListedTwice: [
    [volume('a', 'x'), volume('b', 'y'), volume('c', 'x')],
    [volume('a', 'x'), volume('b', 'y'), { name: 'c', emptyDir: {} }],
  ],
  ephemeralZone: [
    [ephemeral('a'), ephemeral('zoned')],
    [ephemeral('a'), ephemeral('zoned'), volume('by-name', 'p-twin-zoned')],
  ],
};

test.for(Object.entries(equivalents))('the equivalent %s replaces no near miss', ([name, { fields }]) => {
  const [given, sent] = new Map(Object.entries(replacements)).get(name) ?? expect.unreachable('no example');
  for (const field of fields) {
    const step = (value: object) => ({ title: '', kind: 'Pod', key, create: pod({ [field]: value, other: given }) });
    expect(equivalentOf(step(given))).toEqual(step(sent));
  }
});
