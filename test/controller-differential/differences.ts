/** The differences at the end of one round, and the rules that explain them. */

import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { childKeys, type JsonPath, valueAt } from '../differential/json-paths.ts';
import { deliberate } from './known/deliberate.ts';
import { races } from './known/races.ts';
import { rollouts } from './known/rollouts.ts';
import type { Context, Expectation, Rule } from './known/rule.ts';
import type { Outcome } from './view.ts';

export const rules = { ...deliberate, ...rollouts, ...races };

export interface Difference {
  /** An object's key, "events", "extremes" or "responses". */
  readonly subject: string;
  /** Empty if only one cluster has the object. */
  readonly path: JsonPath;
  readonly peer: unknown;
  readonly skiff: unknown;
}

export function explain(context: Context): { used: Rule[]; unexplained: Difference[] } {
  const isMet = (expected: Expectation) => deepEqual(valueIn(context.skiff, expected), expected.value);
  const used: Rule[] = [];
  let unexplained = differencesOf(context.peer, context.skiff);
  for (const rule of Object.values<Rule>(rules)) {
    if (unexplained.length === 0) break;
    const expected = rule.expects(context);
    const met = expected.filter(isMet);
    if (!unexplained.some((difference) => met.some((one) => covers(one, difference)))) continue;
    if (rule.follows && met.length < expected.length) continue;
    met.push(...(rule.follows?.(context).filter(isMet) ?? []));
    used.push(rule);
    unexplained = unexplained.filter((difference) => !met.some((one) => covers(one, difference)));
  }
  return { used, unexplained };
}

const covers = ({ subject, path }: Expectation, difference: Difference): boolean =>
  subject === difference.subject && path.every((key, i) => String(key) === String(difference.path[i]));

function valueIn({ objects, events, extremes, responses }: Outcome, { subject, path }: Expectation): unknown {
  if (subject === 'events') return events.includes(String(path[0]));
  return valueAt({ ...objects, extremes, responses }, [subject, ...path]);
}

export function differencesOf(peer: Outcome, skiff: Outcome): Difference[] {
  const only = (side: 'peer' | 'skiff', events: readonly string[], others: readonly string[]) =>
    events
      .filter((event) => !others.includes(event))
      .map((event) => ({ subject: 'events', path: [event], peer: side === 'peer', skiff: side === 'skiff' }));
  const worse = Object.entries(skiff.extremes).flatMap(([path, value]) => {
    const limit = Number(valueAt(peer.extremes, [path]));
    return value > limit ? [{ subject: 'extremes', path: [path], peer: limit, skiff: value }] : [];
  });
  return [
    ...changedPaths('responses', [], peer.responses, skiff.responses),
    ...Object.keys({ ...peer.objects, ...skiff.objects }).flatMap((key) =>
      changedPaths(key, [], peer.objects[key], skiff.objects[key]),
    ),
    ...worse,
    ...only('peer', peer.events, skiff.events),
    ...only('skiff', skiff.events, peer.events),
  ];
}

function changedPaths(subject: string, path: JsonPath, peer: unknown, skiff: unknown): Difference[] {
  if (deepEqual(peer, skiff)) return [];
  const [ofPeer, ofSkiff] = [childKeys(peer), childKeys(skiff)];
  const areLists = Array.isArray(peer) && Array.isArray(skiff) && peer.length === skiff.length;
  if (!areLists && !(isJsonObject(peer) && isJsonObject(skiff))) return [{ subject, path, peer, skiff }];
  return [...new Set([...ofPeer, ...ofSkiff])].flatMap((key) =>
    changedPaths(subject, [...path, key], valueAt(peer, [key]), valueAt(skiff, [key])),
  );
}
