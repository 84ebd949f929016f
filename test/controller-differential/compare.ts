/** Plays recorded sequences on Skiff, and finds the first round of each that ends otherwise than on the peer. */

import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { childKeys, valueAt } from '../differential/json-paths.ts';
import { deliberate } from './known/deliberate.ts';
import { races } from './known/races.ts';
import type { Difference } from './known/rule.ts';
import { type Game, type Played, playAll } from './lockstep.ts';
import type { Recording } from './recording.ts';
import { startSkiff } from './skiff.ts';
import type { Outcome } from './view.ts';

const knownDifferences = [...deliberate, ...races];

export interface Verdict {
  readonly recording: Recording;
  /** Whether Skiff began with the peer's objects. */
  readonly isTakeover: boolean;
  /** How many rounds ended alike. */
  readonly compared: number;
  /** The reasons of the known differences that it met. */
  readonly known: ReadonlySet<string>;
  readonly unexplained?: { readonly round: number; readonly differences: readonly Difference[] };
}

/** Two verdicts for each recording: from an empty namespace, and from the peer's objects. */
export async function replay(recordings: readonly Recording[]): Promise<Verdict[]> {
  const dumped = recordings.filter(({ dump }) => dump);
  const takeovers = dumped.map((one) => ({ ...one, from: one.dump }));
  return [...(await judgeAll(recordings)), ...(await judgeAll(takeovers))];
}

async function judgeAll(games: readonly (Recording & Game)[]): Promise<Verdict[]> {
  const [first] = games;
  if (!first) return [];
  const now = Math.max(...games.map(({ epoch, from }) => from?.at ?? epoch));
  const objects = games.flatMap(({ from }) => from?.objects ?? []);
  await using skiff = await startSkiff(first.minor, now, objects);
  const played = await playAll(skiff, games);
  return games.map((game, i) => judge(game, played[i]?.outcomes ?? []));
}

function judge(recording: Recording, outcomes: Played['outcomes']): Verdict {
  const { sequence, from } = recording;
  const verdict = { recording, isTakeover: from !== undefined, compared: 0, known: new Set<string>() };
  // Events accumulate, so one that was explained differs in all later rounds too.
  const explainedEvents = new Set<string>();
  for (const [round, peer] of recording.outcomes.entries()) {
    const skiff = outcomes[round];
    if (!peer || skiff === null) continue;
    const isHandover = from !== undefined && round === sequence.handover;
    // Skiff made no requests in the round of the handover, and must leave the objects as they are.
    const found = skiff
      ? differencesOf(isHandover ? { ...peer, ...atRest(peer) } : peer, skiff)
      : [{ subject: 'round', path: '', peer: 'settles', skiff: 'does not settle' }];
    const differences = found.filter(({ path }) => !explainedEvents.has(path));
    const context = {
      peer,
      skiff: skiff ?? peer,
      sinceTakeover: from ? sequence.rounds.slice(sequence.handover + 1, round + 1).flat() : [],
      steps: sequence.rounds[round] ?? [],
      history: sequence.rounds.slice(0, round + 1).flat(),
    };
    const rules = differences.map((one) => knownDifferences.find(({ matches }) => matches(one, context)));
    for (const rule of rules) if (rule) verdict.known.add(rule.reason);
    if (rules.some((rule) => rule?.diverges)) break;
    const unexplained = differences.filter((_, i) => !rules[i]);
    if (unexplained.length > 0) return { ...verdict, unexplained: { round, differences: unexplained } };
    for (const { subject, path } of differences) if (subject === 'events') explainedEvents.add(path);
    verdict.compared++;
  }
  return verdict;
}

const atRest = ({ extremes }: Outcome) => ({
  responses: [],
  extremes: { ...extremes, readyPodsLost: 0, podsCreated: 0 },
});

function differencesOf(peer: Outcome, skiff: Outcome): Difference[] {
  const only = (side: 'peer' | 'skiff', events: readonly string[], others: readonly string[]) =>
    events
      .filter((event) => !others.includes(event))
      .map((path) => ({ subject: 'events', path, peer: side === 'peer', skiff: side === 'skiff' }));
  const worse = Object.entries(skiff.extremes).flatMap(([path, value]) => {
    const limit = Number(valueAt(peer.extremes, [path]));
    return value > limit ? [{ subject: 'extremes', path, peer: limit, skiff: value }] : [];
  });
  return [
    ...changedPaths('responses', '', peer.responses, skiff.responses),
    ...Object.keys({ ...peer.objects, ...skiff.objects }).flatMap((key) =>
      changedPaths(key, '', peer.objects[key], skiff.objects[key]),
    ),
    ...worse,
    ...only('peer', peer.events, skiff.events),
    ...only('skiff', skiff.events, peer.events),
  ];
}

function changedPaths(subject: string, path: string, peer: unknown, skiff: unknown): Difference[] {
  if (deepEqual(peer, skiff)) return [];
  const [ofPeer, ofSkiff] = [childKeys(peer), childKeys(skiff)];
  const areLists = Array.isArray(peer) && Array.isArray(skiff) && peer.length === skiff.length;
  if (!areLists && !(isJsonObject(peer) && isJsonObject(skiff))) return [{ subject, path, peer, skiff }];
  return [...new Set([...ofPeer, ...ofSkiff])].flatMap((key) =>
    changedPaths(subject, `${path}.${key}`, valueAt(peer, [key]), valueAt(skiff, [key])),
  );
}
