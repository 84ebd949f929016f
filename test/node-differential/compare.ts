import type { Case, Observation } from './case.ts';
import { deliberate } from './known/deliberate.ts';
import { diverging } from './known/diverging.ts';
import { otherMachine } from './known/other-machine.ts';
import { faultsOfThePeer } from './known/peer-faults.ts';
import type { Context, Difference } from './known/rules.ts';
import { timing } from './known/timing.ts';
import { withoutEffect } from './known/without-effect.ts';
import { loopingContainers, viewOf } from './view.ts';

export const knownDifferences = [
  ...withoutEffect,
  ...faultsOfThePeer,
  ...deliberate,
  ...timing,
  ...otherMachine,
  ...diverging,
];

const isOfAllSteps = (fact: string) => /^(event|setback) /.test(fact);

export interface Verdict {
  readonly played: Case;
  /** Those of the first step that has any. */
  readonly unexplained: readonly Difference[];
  /** 0 is the pod's creation. */
  readonly step: number;
  readonly known: ReadonlySet<string>;
  /** How many facts were equal. */
  readonly alike: number;
}

const countWarnings = ({ events }: Observation): number =>
  events.reduce((sum, { type, count = 1 }) => sum + (type === 'Warning' ? count : 0), 0);

/** Sorts the differences of one step into known ones and others. */
export function judge(context: Context) {
  const rules = knownDifferences.filter(({ when }) => when?.(context) ?? true);
  const reasons = new Set<string>();
  const unexplained: Difference[] = [];
  for (const fact of Object.keys({ ...context.peer, ...context.skiff })) {
    const difference = { fact, peer: context.peer[fact], skiff: context.skiff[fact] };
    if (difference.peer === difference.skiff) continue;
    const rule = rules.find((one) => one.matches(difference, context));
    if (rule) reasons.add(rule.reason);
    else unexplained.push(difference);
  }
  return { reasons, unexplained };
}

export function compare(played: Case, peer: Observation | undefined, skiff: Observation | undefined): Verdict {
  const known = new Set<string>();
  let alike = 0;
  const looping = new Set<string>();
  for (let step = 0; step <= played.steps.length; step++) {
    const [theirs, ours] = [peer?.snapshots[step], skiff?.snapshots[step]];
    if (!peer || !skiff || !theirs || !ours)
      return { played, step, known, alike, unexplained: [{ fact: 'played', peer: `${!!theirs}`, skiff: `${!!ours}` }] };
    for (const name of [theirs, ours].flatMap(loopingContainers)) looping.add(name);
    const context: Context = {
      pod: theirs.pod,
      steps: played.steps.slice(0, step),
      allSteps: played.steps,
      peer: viewOf(theirs, peer),
      skiff: viewOf(ours, skiff),
      looping,
      machines: { peer: peer.machine, skiff: skiff.machine },
      warnings: { peer: countWarnings(peer), skiff: countWarnings(skiff) },
    };
    const { reasons, unexplained } = judge(context);
    for (const reason of reasons) known.add(reason);
    for (const [fact, value] of Object.entries(context.peer))
      if (value === context.skiff[fact] && (!isOfAllSteps(fact) || step === 0)) alike++;
    const isLast = step === played.steps.length || diverging.some(({ reason }) => reasons.has(reason));
    // A later step may explain an event.
    if (unexplained.some(({ fact }) => isLast || !isOfAllSteps(fact)))
      return { played, step, known, alike, unexplained };
    if (isLast) break;
  }
  return { played, step: 0, known, alike, unexplained: [] };
}

const show = (value: string | undefined, width: number) =>
  value === undefined ? 'nothing' : JSON.stringify(value).slice(0, width);

export const describeDifference = ({ fact, peer, skiff }: Difference, width = 300): string =>
  `${fact.slice(0, width)}\n      peer:  ${show(peer, width)}\n      Skiff: ${show(skiff, width)}`;

/** Leaves out the details of an instance that only one side has. */
export function causesOf({ unexplained }: Verdict): Difference[] {
  const lone = unexplained.flatMap(
    ({ fact }) => /^(?:CreateContainer|RunPodSandbox) (\S+#\d+)\.called$/.exec(fact)?.[1] ?? [],
  );
  const isDetail = (fact: string) =>
    lone.some((name) => fact.includes(` ${name}`)) && !/^(Create|Run).*\.called$/.test(fact);
  return unexplained.filter(({ fact }) => !isDetail(fact));
}

export function describe(verdict: Verdict): string {
  const { played, step } = verdict;
  const after = step === 0 ? 'its creation' : JSON.stringify(played.steps[step - 1]);
  return [`${played.id}, after ${after}:`, ...causesOf(verdict).map((one) => describeDifference(one, 2000))].join(
    '\n  ',
  );
}

/** Equal for differences that probably have one cause. */
export const signatureOf = ({ fact, peer }: Difference): string =>
  `${fact.replace(/\[[^\]]*\]|\b(main|init|sidecar)\d|#\d|(?<=^inside \S+ \w+) [\s\S]*|(?<=^event [^:]*): [\s\S]*|(?<=^ExecSync).*/g, '')}${peer === undefined ? ' (only Skiff)' : ''}`;
