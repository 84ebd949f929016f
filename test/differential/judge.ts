/** Takes the known differences out of two responses, and compares the rest. */

import { existsIn, type Minor } from '../../src/lib/kubernetes-version.ts';
import { compare, type Difference, type Facts } from './facts.ts';
import { inAllVersions } from './known/all-versions.ts';
import { inEarlierVersions } from './known/earlier-versions.ts';
import { inLaterVersions } from './known/later-versions.ts';
import { type Context, type Expected, fits, type Known } from './known/rule.ts';
import { wrongInOwnAnswer } from './own-answer.ts';

export const known: readonly Known[] = [...inAllVersions, ...inEarlierVersions, ...inLaterVersions];

export interface Verdict {
  /** The reasons for the known differences in the responses. */
  readonly reasons: readonly string[];
  readonly difference: Difference | undefined;
}

const SIDES = ['peer', 'skiff'] as const;
type Side = (typeof SIDES)[number];
const NEXT_MESSAGE = / \| (?=\w+ value|Forbidden|Too \w+|Not found|Internal error)/;

/** Two errors with the same `id` differ at most in their wording. */
function errorsOf(facts: Facts) {
  return [...facts].flatMap(([key, messages]) => {
    if (!key.startsWith('message')) return [];
    const field = key.slice('message'.length);
    const place = `${facts.get('code')}${field}`;
    return messages
      .split(NEXT_MESSAGE)
      .map((message) => ({ field, id: `${place} ${field && message.split(':')[0]}`, text: `${place}: ${message}` }));
  });
}

const MESSAGE_STARTS: Readonly<Record<string, string>> = {
  Invalid: 'Invalid value',
  TypeInvalid: 'Invalid value',
  Required: 'Required value',
  Duplicate: 'Duplicate value',
  Forbidden: 'Forbidden',
  TooLong: 'Too long',
};

/** A rule names an error by its message, so the type that only Skiff gives to it must agree with that. */
function hasRightTypes({ peer, skiff }: Context, field: string): boolean {
  const typesOf = (facts: Facts) => facts.get(`error${field}`)?.split(',') ?? [];
  return typesOf(skiff).every(
    (type) =>
      typesOf(peer).includes(type) || skiff.get(`message${field}`)?.includes(MESSAGE_STARTS[type] ?? type) === true,
  );
}

/** One field, or a field and its parent. */
function isSamePlace(a: string, b: string): boolean {
  const parentOf = (field: string) => field.replace(/(\.\w+|\[[^[]*\])$/, '');
  return a === b || parentOf(a) === b || a === parentOf(b);
}

/** Returns the facts that follow from known errors, and adds the rules for these to `used`. */
function explainErrors(
  context: Context,
  rules: readonly Known[],
  differing: readonly string[],
  used: Set<Known>,
): readonly string[] {
  const only = (own: Facts, other: Facts) =>
    errorsOf(own).filter(({ id }) => !errorsOf(other).some((one) => one.id === id));
  const lone = { peer: only(context.peer, context.skiff), skiff: only(context.skiff, context.peer) };
  const all = [...lone.peer, ...lone.skiff];
  const left = new Set(all);
  const code = context.skiff.get('code');
  for (const rule of rules) {
    const namedBy = (side: Side) => errorsOf(context[side]).filter(({ text }) => rule[side]?.test(text));
    if (SIDES.some((side) => rule[side] && namedBy(side).length === 0)) continue;
    const isPaired = rule.peer && rule.skiff && code === context.peer.get('code');
    const hasCounterpart = (field: string) =>
      SIDES.every((side) => namedBy(side).some((other) => isSamePlace(field, other.field)));
    const named = SIDES.map((side) =>
      lone[side].filter(({ text, field }) => rule[side]?.test(text) && (!isPaired || hasCounterpart(field))),
    );
    if (rule.refusesEarly) named.push(lone.peer);
    for (const error of named.flat()) if (hasRightTypes(context, error.field) && left.delete(error)) used.add(rule);
  }
  if (code === context.peer.get('code')) {
    const settled = all.filter(({ field }) => !left.values().some((error) => error.field === field));
    return settled.flatMap(({ field }) => [`error${field}`, `message${field}`]);
  }
  const { request, before } = context;
  const success = request.method === 'POST' || (request.method.startsWith('P') && before.size === 0) ? '201' : '200';
  // The two responses have nothing in common, so `judge` checks Skiff's on its own.
  return all.length > 0 && left.size === 0 && (lone.skiff.length > 0 || code === success) ? differing : [];
}

const wrongAnswer = ({ peer, skiff }: Context, facts: readonly string[]): Difference => ({
  signature: `code: peer ${peer.get('code')}, Skiff ${skiff.get('code')} with a wrong ${facts[0]?.slice(0, 80)}`,
  isWording: false,
  peer: Object.fromEntries([...peer].filter(([fact]) => /^(code|reason|error|message)/.test(fact))),
  skiff: Object.fromEntries(facts.map((fact) => [fact, skiff.get(fact) ?? null])),
});

export function judge(context: Context, minor: Minor): Verdict {
  const { request, peer, skiff } = context;
  const sent = `${request.method} ${request.path} ${request.contentType ?? ''} ${JSON.stringify(request.body)}`;
  const rules = known.filter(
    (rule) => existsIn(minor, rule) && rule.request.test(sent) && (rule.when?.(context) ?? true),
  );
  const differing = [...new Set([...peer.keys(), ...skiff.keys()])].filter((key) => peer.get(key) !== skiff.get(key));
  const used = new Set<Known>();
  const explained = new Set(explainErrors(context, rules, differing, used));
  const wrong = explained.has('code') ? wrongInOwnAnswer(context, [...used]) : [];
  if (wrong.length > 0) return { reasons: [], difference: wrongAnswer(context, wrong) };
  for (const key of peer.get('code') === skiff.get('code') ? differing : []) {
    const holds = (facts: Facts, expected: Expected) =>
      fits(facts.get(key), typeof expected === 'function' ? expected(context, key) : expected);
    const rule = rules.find(({ facts }) =>
      facts?.some(([name, theirs, ours]) => name.test(key) && holds(peer, theirs) && holds(skiff, ours)),
    );
    if (!rule) continue;
    used.add(rule);
    explained.add(key);
  }
  const rest = (facts: Facts) => new Map([...facts].filter(([key]) => !explained.has(key)));
  return { reasons: [...used].map(({ reason }) => reason), difference: compare(rest(peer), rest(skiff)) };
}
