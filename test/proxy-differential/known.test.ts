import { expect, test } from 'vitest';
import type { EndpointConditions } from '../../src/kube/api/discovery/v1.gen.ts';
import { clientIP, clusterIP, externalIP, hosts } from './addresses.ts';
import type { ServiceCase, State } from './generate.ts';
import { known, knownReason } from './known.ts';
import type { Probe } from './probes.ts';

/** A UDP Service with the endpoints a and c. */
interface Traits {
  readonly spec?: NonNullable<ServiceCase['service']>['spec'];
  readonly portName?: string;
  readonly ranges?: string;
  readonly a?: EndpointConditions;
}

function stateOf({ spec, portName: name = '', ranges, a }: Traits = {}): State {
  const annotations = ranges ? { 'service.beta.kubernetes.io/load-balancer-source-ranges': ranges } : undefined;
  const endpoints = [{ addresses: [hosts.a[0]], conditions: a }, { addresses: [hosts.c[0]] }];
  const only: ServiceCase = {
    index: 1,
    service: {
      metadata: { annotations },
      spec: {
        ipFamilies: ['IPv4'],
        clusterIPs: [clusterIP(1)[0]],
        ports: [{ name, protocol: 'UDP', port: 53 }],
        ...spec,
      },
    },
    slices: [{ addressType: 'IPv4', ports: [{ name, protocol: 'UDP', port: 7001 }], endpoints }],
  };
  return { cases: [only], hostPorts: [], zone: undefined, restart: false };
}

type Example = Partial<Probe & Record<'now' | 'before', Traits> & Record<'peer' | 'skiff' | 'control', string>>;

function reasonOf({ now, before, peer = '', skiff = '', control = '', ...more }: Example): string | undefined {
  const target = { via: 'clusterIP', host: clusterIP(1)[0], port: 53, protocol: 'UDP' } as const;
  const probe: Probe = { id: '', kind: 'spread', from: 'outside', index: 1, endpoints: 2, ...target, ...more };
  const outcomes = { peer: peer.split('; '), skiff: skiff.split('; '), control: [control] };
  return knownReason({ seed: 0, round: 1, probe, state: stateOf(now), before: stateOf(before), ...outcomes });
}

const affinity = (timeoutSeconds: number): Traits => ({
  spec: { sessionAffinity: 'ClientIP', sessionAffinityConfig: { clientIP: { timeoutSeconds } } },
});
const moved: Example = { kind: 'return', peer: 'a:7001 stays', skiff: 'a:7001 moves' };
const flow: Example = { ...moved, keepsSocket: true, control: 'c:7001 from node' };
const lost = { skiff: 'a:7001 dropped' };
const unused: Traits = { spec: { ipFamilies: [] } };
const answer = 'a:7001 from gateway';

/** Words of a rule's reason, a difference that it explains, and changes after which no rule may explain it. */
const table: readonly (readonly [string, Example, Example, ...Example[]])[] = [
  ['A new timeout', { ...moved, before: affinity(60), now: affinity(90) }, { now: affinity(60) }, lost],
  ['An unused address', { now: unused, peer: 'dropped', skiff: 'refused' }, { now: {} }, { skiff: answer }],
  [
    'An unused address',
    { kind: 'return', now: unused, peer: 'refused dropped', skiff: 'refused stays' },
    { skiff: 'refused moves' },
  ],
  [
    'goes by `serving`',
    { ...flow, now: { a: { ready: false } } },
    lost,
    { now: {} },
    { now: { a: { ready: false, serving: false } } },
    { peer: 'a:7001 stays; c:7001 stays', skiff: 'a:7001 moves; c:7001 moves' },
  ],
  [
    'goes by `serving`',
    { ...flow, before: { a: { serving: false } }, peer: 'a:7001 moves', skiff: 'a:7001 stays' },
    { before: {} },
    moved,
  ],
  ['ends its UDP flows', { ...flow, before: { portName: 'old' } }, { before: {} }, lost],
  ['forgets its affinity', { ...moved, before: { portName: 'old' }, now: affinity(60) }, { before: {} }, lost],
  [
    'by chance',
    {
      kind: 'sticky',
      from: 'remote',
      now: { spec: { externalTrafficPolicy: 'Local' } },
      peer: 'one endpoint',
      skiff: 'dropped',
    },
    { skiff: 'refused' },
    { from: 'a' },
    { now: {} },
  ],
  [
    'source ranges',
    {
      via: 'loadBalancer',
      host: externalIP(1)[0],
      source: clientIP(1)[0],
      now: { ranges: '192.0.2.0/24' },
      peer: answer,
      skiff: 'dropped',
    },
    { now: { ranges: '192.0.2.0/24, 203.0.113.0/24' } },
    { now: { ranges: '::/0' } },
    { skiff: 'refused' },
  ],
  [
    'on localhost',
    { via: 'nodePort at localhost', peer: 'refused', skiff: answer, control: answer },
    { skiff: 'dropped' },
    { via: 'nodePort' },
  ],
  [
    'health check',
    {
      kind: 'health',
      host: hosts.node[1],
      now: { spec: { healthCheckNodePort: 53 } },
      peer: 'refused',
      skiff: '200',
      control: '200',
    },
    { skiff: '503' },
    { host: hosts.node[0] },
  ],
  ['host port', { via: 'hostPort', from: 'b', peer: answer, skiff: 'a:7001 from b' }, { skiff: 'a:7002 from b' }],
];

test.for(table)('the rule "%s" explains its example, and no near miss', ([words, example, ...misses]) => {
  expect(reasonOf(example)).toContain(words);
  for (const miss of misses) expect(reasonOf({ ...example, ...miss }), JSON.stringify(miss)).toBeUndefined();
});

test('every rule has an example', () => {
  expect(new Set(table.map(([, example]) => reasonOf(example)))).toEqual(new Set(known.map(({ reason }) => reason)));
});
