import { assert, expect, test } from 'vitest';
import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import { jsonParse } from '../../../src/lib/json-parse.ts';
import type { Observation } from '../case.ts';
import { compare, judge, knownDifferences } from '../compare.ts';
import type { Machine } from '../machine.ts';
import { type Example, examples } from './examples.ts';
import type { Context } from './rules.ts';

const recorded: Machine = {
  versions: '',
  cpus: 2,
  memory: 2 ** 30,
  disk: { type: 'ext4', options: '' },
  paths: ['/proc/keys'],
  hardLimits: {},
  oomScore: 0,
  hasSeccompFilter: false,
};

function parse(line: string): readonly [fact: string, peer?: string, skiff?: string] {
  if (/^[-+ ]/.test(line)) return [line.slice(1), line[0] === '+' ? '' : 'yes', line[0] === '-' ? '' : 'yes'];
  const [fact = '', peer, skiff = peer] = line.split(/ ?=> ?| = /);
  return [fact, peer, skiff];
}

function contextOf({ facts = [], a, spec, metadata = {}, status = {}, machine, ...rest }: Example): Context {
  const rows = [...new Map(facts.map(parse).map((row) => [row[0], row])).values()];
  const side = (i: 1 | 2) =>
    Object.fromEntries(rows.flatMap(({ 0: fact, [i]: value }) => (value ? [[fact, value]] : [])));
  const pod: Pod = jsonParse(
    JSON.stringify({ metadata, spec: { containers: [{ name: 'a', ...a }], ...spec }, status }),
  );
  const machines = { peer: recorded, skiff: { ...recorded, ...machine } };
  return {
    pod,
    peer: side(1),
    skiff: side(2),
    machines,
    steps: [],
    allSteps: rest.steps ?? [],
    looping: new Set(),
    warnings: { peer: 0, skiff: 0 },
    ...rest,
  };
}

/** The same fact with another value in Skiff, or an event or request with another text. */
function wrong(line: string): string {
  const [fact, peer, skiff] = parse(line);
  if (/^[-+ ]/.test(line)) return `+${fact.replace(/(: | served ).*/, '$1wrong')}`;
  return `${fact} = ${peer} => ${skiff?.startsWith('[') ? '[]' : '-7'}`;
}

const changed = (example: Example, change: string | Example): Example =>
  typeof change === 'string' ? { ...example, facts: [...(example.facts ?? []), change] } : { ...example, ...change };

test.for(knownDifferences)('$reason', ({ reason }) => {
  const [, given, ...misses] = examples.find(([words]) => reason.includes(words)) ?? [];
  assert(given, 'examples.ts needs a row for this rule');
  const example = changed({}, given);
  expect(judge(contextOf(example))).toEqual({ reasons: new Set([reason]), unexplained: [] });
  for (const miss of [...misses, ...(example.facts ?? []).map(wrong), 'status.qosClass = Burstable => Guaranteed'])
    expect.soft(judge(contextOf(changed(example, miss))).unexplained, JSON.stringify(miss)).not.toEqual([]);
});

test('where the pods diverge, the rest of that step is compared, and no later step', () => {
  const a = { securityContext: { appArmorProfile: { type: 'Unconfined' } } } as const;
  const seen = (...statuses: Example['status'][]): Observation => ({
    snapshots: statuses.map((status) => ({
      pod: contextOf({ a, status }).pod,
      calls: [],
      output: {},
      logs: {},
      cgroup: {},
    })),
    events: [],
    aliases: [],
    machine: recorded,
  });
  const played = { id: '', namespace: '', objects: [], pod: {}, steps: [{ do: 'delete' }] } as const;
  const peer = seen({ reason: 'AppArmor' }, {});
  expect(compare(played, peer, seen({}, { qosClass: 'Burstable' })).unexplained).toEqual([]);
  expect(compare(played, peer, seen({ qosClass: 'Burstable' }, {})).unexplained).toMatchObject([
    { fact: 'status.qosClass' },
  ]);
});
