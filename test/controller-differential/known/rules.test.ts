import { expect, test } from 'vitest';
import { valueAt, withValue } from '../../differential/json-paths.ts';
import { judge } from '../compare.ts';
import { differencesOf, rules } from '../differences.ts';
import type { Outcome } from '../view.ts';
import { type Example, examples, type Fields } from './examples.testing.ts';

const extremes = { activePods: 0, unfinishedPods: 0, readyPodsLost: 0, podsCreated: 0 };

function outcomeOf(...layers: (Fields | undefined)[]): Outcome {
  let outcome: unknown = { objects: {}, nodes: [], events: [], limited: [], responses: [], extremes };
  for (const [key, fields] of layers.flatMap((layer) => Object.entries(layer ?? {}))) {
    const root = key.includes('/') ? ['objects', key] : [key];
    const empty = { metadata: { uid: key, labels: {}, annotations: {} }, spec: {}, status: {} };
    outcome = withValue(outcome, root, valueAt(outcome, root) ?? empty);
    for (const [path, value] of Object.entries(fields))
      outcome = withValue(outcome, [...root, ...path.split(path.includes(' ') ? ' ' : '.')], value);
  }
  return JSON.parse(JSON.stringify(outcome));
}

/** Judges the example as the second round of a sequence. */
function verdictOf({ all, before, peer, skiff, steps = [] }: Example, ofAll: Fields = {}, ofSkiff: Fields = {}) {
  const first = outcomeOf(all, before, ofAll);
  const sequence = { seed: 0, scenario: '', rounds: [[], steps], handover: 0 };
  const outcomes = [first, outcomeOf(all, peer, ofAll)];
  const recording = { sequence, namespace: '', epoch: 0, minor: 34, outcomes, dump: undefined } as const;
  const { known, unexplained } = judge(recording, [first, outcomeOf(all, skiff, ofAll, ofSkiff)]);
  return { known: [...known], unexplained: unexplained?.differences ?? [] };
}

test.for(Object.entries(rules))('the rule %s excuses its example, and no near miss', ([name, { reason }]) => {
  const example = new Map(Object.entries(examples)).get(name) ?? expect.unreachable('no example');
  expect(verdictOf(example)).toEqual({ known: [reason], unexplained: [] });
  expect(verdictOf(example, example.miss).unexplained, 'its near miss').not.toEqual([]);
  for (const [miss, parts] of Object.entries(example.misses ?? {}))
    expect(verdictOf({ ...example, ...parts }).unexplained, miss).not.toEqual([]);

  const [peer, skiff] = [outcomeOf(example.all, example.peer), outcomeOf(example.all, example.skiff)];
  const faults: Fields[] = [
    ...differencesOf(peer, skiff).flatMap(({ subject, path }) =>
      subject === 'events' || path.length === 0
        ? []
        : [9, [], null].map((wrong) => ({ [subject]: { [path.join(' ')]: subject === 'extremes' ? 9 : wrong } })),
    ),
    ...[...Object.keys({ ...peer.objects, ...skiff.objects }), 'Pod/other'].flatMap((key) =>
      ['metadata', 'spec', 'status'].map((part) => ({ [key]: { [`${part}.other`]: 1 } })),
    ),
    { events: { 9: 'Job/web Warning Other from job-controller' } },
    { responses: { 0: 403 } },
    { extremes: { podsCreated: 9 } },
  ];
  for (const fault of faults) expect(verdictOf(example, {}, fault).unexplained, JSON.stringify(fault)).not.toEqual([]);
});
