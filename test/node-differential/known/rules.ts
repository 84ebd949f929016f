import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import type { Step } from '../case.ts';
import type { Machine } from '../machine.ts';
import type { Facts } from '../report.ts';

export type Side = 'peer' | 'skiff';

export interface Difference {
  readonly fact: string;
  readonly peer: string | undefined;
  readonly skiff: string | undefined;
}

export interface Context {
  /** As the peer's server has it. */
  readonly pod: Pod;
  /** Those that have been taken. */
  readonly steps: readonly Step[];
  /** Also the later ones, which the events are about too. */
  readonly allSteps: readonly Step[];
  readonly peer: Facts;
  readonly skiff: Facts;
  /** The containers that have been in a crash loop. */
  readonly looping: ReadonlySet<string>;
  readonly machines: Readonly<Record<Side, Machine>>;
  /** How many Warning events each kubelet has written for the pod, repeats included. */
  readonly warnings: { readonly peer: number; readonly skiff: number };
}

export interface KnownDifference {
  readonly reason: string;
  /** The pods that the rule is about. Default: all. */
  when?(context: Context): boolean;
  /** Whether the rule names this fact, and Skiff has the value that it expects. */
  matches(difference: Difference, context: Context): boolean;
}

export type Matches = KnownDifference['matches'];

/** Undefined means that the fact is absent. */
type Value = string | RegExp | undefined;
export const ANY = /^/;
export const fits = (value: string | undefined, expected: Value): boolean =>
  expected instanceof RegExp ? expected.test(value ?? '') : value === expected;

export const is =
  (name: RegExp, theirs: Value, ours: Value): Matches =>
  ({ fact, peer, skiff }) =>
    name.test(fact) && fits(peer, theirs) && fits(skiff, ours);

export const onlyPeer = (name: RegExp): Matches => is(name, ANY, undefined);
/** For an event or a request, whose text is in the fact's name. */
export const onlySkiff = (name: RegExp): Matches => is(name, undefined, 'yes');

/** Skiff's value is what `convert` makes of the peer's. */
export const derived =
  (name: RegExp, convert: (peer: string, context: Context, fact: string) => string | undefined): Matches =>
  ({ fact, peer = '', skiff = '' }, context) =>
    name.test(fact) && convert(peer, context, fact) === skiff;

/** In the name or value of a fact, Skiff has `ours` where the peer has `theirs`, and the rest is equal. */
export const reworded =
  (name: RegExp, theirs: RegExp, ours: RegExp): Matches =>
  ({ fact, peer, skiff }, context) => {
    const isPair = (a: string, b: string) =>
      theirs.test(a) && ours.test(b) && a.replace(theirs, '') === b.replace(ours, '');
    if (!name.test(fact)) return false;
    if (peer === undefined) return Object.keys(context.peer).some((other) => isPair(other, fact));
    return skiff === undefined ? Object.keys(context.skiff).some((other) => isPair(fact, other)) : isPair(peer, skiff);
  };

/** The name of the container that a fact is about. */
export const nameIn = (fact: string): string =>
  /^(?:status\.\w+Statuses\[|logs\.|event \w+ \w+ |\w+ (?=[\w-]+#))([\w-]+)/.exec(fact)?.[1] ?? '';
export const containerOf = (fact: string, { pod }: Context) =>
  allContainers(pod).find(({ name }) => name === nameIn(fact));
/** A field of the status of the container that a fact is about. */
export const statusOf = (fact: string, facts: Facts, field: string): string | undefined =>
  ['container', 'initContainer', 'ephemeralContainer']
    .map((list) => facts[`status.${list}Statuses[${nameIn(fact)}].${field}`])
    .find(Boolean);

export const either =
  (...rules: Matches[]): Matches =>
  (difference, context) =>
    rules.some((rule) => rule(difference, context));

export const has = (facts: Facts, pattern: RegExp): boolean =>
  Object.entries(facts).some(([fact, value]) => pattern.test(`${fact}=${value}`));
export const listOf = (text: string): unknown[] => JSON.parse(text || '[]');
export const withHostPort = (list: string): unknown[] =>
  listOf(list).filter((port) => !JSON.stringify(port).includes('"hostPort":0'));

/** "FACT=VALUE" in the status of an instance that has ended. */
export const ENDED =
  /\.terminated\.(exitCode=\d+$|reason=(Completed|Error|StartError)$|\w+At=TIME$|containerID=containerd:\/\/ID$|message=)/;
/** The final state of a container that never ran. */
export const LOST: Readonly<Record<string, string>> = {
  exitCode: '137',
  reason: 'ContainerStatusUnknown',
  message: 'The container could not be located when the pod was terminated',
};
