/** Plays recorded sequences on Skiff, and finds the first round of each that ends otherwise than on the peer. */

import { type Difference, explain } from './differences.ts';
import { type Game, type Played, playAll } from './lockstep.ts';
import type { Recording } from './recording.ts';
import { startSkiff } from './skiff.ts';
import type { Outcome } from './view.ts';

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

export function judge(recording: Recording, outcomes: Played['outcomes']): Verdict {
  const { sequence, from } = recording;
  const verdict = { recording, isTakeover: from !== undefined, compared: 0, known: new Set<string>() };
  let last = -1;
  for (const [round, peer] of recording.outcomes.entries()) {
    const skiff = outcomes[round];
    if (!peer || skiff === null) continue;
    if (!skiff) return { ...verdict, unexplained: { round, differences: [unsettled] } };
    const before = outcomes[last] ?? peer;
    // Events accumulate, so one that was explained would differ in all later rounds too.
    const earlier = last < 0 ? [] : [...before.events, ...(recording.outcomes[last]?.events ?? [])];
    const withEarlier = (side: Outcome) => ({ ...side, events: [...side.events, ...earlier] });
    const { used, unexplained } = explain({
      // Skiff made no requests in the round of the handover, and must leave the objects as they are.
      peer: withEarlier(from && round === sequence.handover ? { ...peer, ...atRest(peer) } : peer),
      skiff: withEarlier(skiff),
      before,
      steps: sequence.rounds.slice(last + 1, round + 1).flat(),
    });
    for (const { reason } of used) verdict.known.add(reason);
    if (unexplained.length > 0) return { ...verdict, unexplained: { round, differences: unexplained } };
    verdict.compared++;
    if (used.some(({ diverges }) => diverges)) break;
    last = round;
  }
  return verdict;
}

const unsettled: Difference = { subject: 'round', path: [], peer: 'settles', skiff: 'does not settle' };

const atRest = ({ extremes }: Outcome) => ({
  responses: [],
  extremes: { ...extremes, readyPodsLost: 0, podsCreated: 0 },
});
