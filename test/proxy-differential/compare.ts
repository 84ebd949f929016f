/** Plays rounds on Skiff's side, and compares the outcomes with those of the peer or of a recording. */

import { setTimeout as sleep } from 'node:timers/promises';
import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { SHORT_AFFINITY_SECONDS } from './generate.ts';
import { controlOf, type Difference, knownReason } from './known.ts';
import type { Outcome, Probe, ProbeRequest, Round } from './probes.ts';
import type { Side } from './side.ts';

export interface Recording {
  readonly seed: number;
  readonly rounds: readonly Round[];
  /** The peer's, by round and probe. */
  readonly outcomes: readonly (readonly Outcome[])[];
}

export interface Verdict {
  readonly recording: Recording;
  readonly compared: number;
  /** How many probes differed at first, and were alike when sent again. */
  readonly repeated: number;
  readonly known: readonly string[];
  readonly unexplained: readonly Difference[];
}

type Effort = Pick<ProbeRequest, 'timeoutMs' | 'missChance'>;
const FIRST: Effort = { timeoutMs: 100, missChance: 1e-3 };
/** A probe that differs may have missed an endpoint, or have come before the deletion of a stale flow. */
const REPEAT: Effort = { ...FIRST, missChance: 1e-7 };
const REPEAT_AFTER_MS = [0, 1500, 4000, 12_000];

const hasShortAffinity = ({ state }: Round): boolean =>
  state.cases.some(
    ({ service }) => service?.spec?.sessionAffinityConfig?.clientIP?.timeoutSeconds === SHORT_AFFINITY_SECONDS,
  );

/** With a `peer`, its outcomes take the place of the recorded ones. */
export async function play(
  skiff: Side,
  { seed, rounds, outcomes: recorded }: Recording,
  peer?: Side,
): Promise<Verdict> {
  const sides = peer ? [skiff, peer] : [skiff];
  const outcomes: Outcome[][] = [];
  const [known, unexplained]: [string[], Difference[]] = [[], []];
  let [repeated, affinityEnds] = [0, 0];
  /** Clients that met different servers cannot be compared when they return. */
  let apart = new Set<string>();

  for (const [round, { state, probes }] of rounds.entries()) {
    const theirs = new Map(probes.map((probe, i) => [probe, recorded[round]?.[i] ?? []]));
    const own = new Map<Probe, Outcome>();
    const controls = new Map<Probe, Outcome>();
    const differenceOf = (probe: Probe): Difference => ({
      seed,
      round,
      probe,
      state,
      before: rounds[round - 1]?.state,
      peer: theirs.get(probe) ?? [],
      skiff: own.get(probe) ?? [],
      control: controls.get(probe) ?? [],
    });
    const differs = (probe: Probe) => !deepEqual(theirs.get(probe), own.get(probe));
    const isUnexplained = (probe: Probe) => differs(probe) && !knownReason(differenceOf(probe));
    async function send(some: readonly Probe[], effort: Effort, closeEarlier = false): Promise<void> {
      const store = async (side: Side | undefined, into: Map<Probe, Outcome>, expected?: (Outcome | undefined)[]) => {
        const replies = (await side?.probe({ ...effort, probes: some, expected, closeEarlier })) ?? [];
        for (const [i, probe] of some.entries()) if (side) into.set(probe, replies[i] ?? []);
      };
      await store(peer, theirs);
      await store(skiff, own, effort === FIRST ? some.map((probe) => theirs.get(probe)) : undefined);
      const disputed = some.filter((probe) => differs(probe) && controlOf(probe));
      const replies = await skiff.probe({ ...effort, probes: disputed.flatMap((probe) => controlOf(probe) ?? []) });
      for (const [i, probe] of disputed.entries()) controls.set(probe, replies[i] ?? []);
    }
    async function compare(some: readonly Probe[], closeEarlier = false): Promise<void> {
      await send(some, FIRST, closeEarlier);
      const first = some.filter(isUnexplained);
      for (const ms of REPEAT_AFTER_MS) {
        if (!first.some(isUnexplained)) break;
        await sleep(ms);
        await send(first.filter(isUnexplained), REPEAT);
      }
      repeated += first.filter((probe) => !differs(probe)).length;
      for (const difference of some.filter(differs).map(differenceOf)) {
        const reason = knownReason(difference);
        if (reason) known.push(reason);
        else unexplained.push(difference);
      }
    }

    await Promise.all([
      ...sides.map((side) => side.write(state)),
      sleep(Math.max(0, affinityEnds - performance.now())),
    ]);
    await compare(probes.filter(({ kind, id }) => kind === 'return' && !apart.has(id)));
    const arrivals = probes.filter(({ kind }) => kind === 'arrive');
    await compare(arrivals, true);
    if (rounds.slice(round, round + 2).some(hasShortAffinity))
      affinityEnds = performance.now() + 1000 * SHORT_AFFINITY_SECONDS + 200;
    apart = new Set(arrivals.filter(differs).map(({ id }) => id));
    await compare(probes.filter(({ kind }) => kind !== 'return' && kind !== 'arrive'));
    outcomes.push(probes.map((probe) => theirs.get(probe) ?? []));
  }
  const compared = outcomes.flat().filter((outcome) => outcome.length > 0).length;
  return { recording: { seed, rounds, outcomes }, compared, repeated, known, unexplained };
}

export function describe(
  { seed, round, probe, state, before, peer, skiff, control }: Difference,
  full = false,
): string {
  const subject = (of = state) =>
    JSON.stringify(probe.index ? { zone: of.zone, restart: of.restart, ...of.cases[probe.index - 1] } : of.hostPorts);
  return [
    `seed ${seed}, round ${round}, s${probe.index}: ${probe.kind}${probe.keepsSocket ? ' with the socket' : ''}, ${probe.id}`,
    `  Kubernetes: ${peer.join('; ')}`,
    `  Skiff:      ${skiff.join('; ')}`,
    ...(control.length > 0 ? [`  control:    ${control.join('; ')}`] : []),
    ...(full && before ? [`  before: ${subject(before)}`] : []),
    ...(full ? [`  now: ${subject()}`] : []),
  ].join('\n');
}
