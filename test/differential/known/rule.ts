import type { Lifetime } from '../../../src/lib/kubernetes-version.ts';
import type { Facts } from '../facts.ts';
import { CURRENT_VERSION, type Request } from '../session.ts';

export interface Context {
  readonly request: Request;
  readonly peer: Facts;
  readonly skiff: Facts;
  /** Skiff's stored object before the request. */
  readonly before: Facts;
  /** The earlier requests that Skiff has stored. */
  readonly written: readonly Request[];
}

/** A fact of `before`: "true" if the two servers order the object's field managers differently, or Skiff has just reordered them. */
export const REORDERED = 'reordered managers';

/** Undefined means that the fact is absent. */
type Value = string | undefined | RegExp;
export type Expected = Value | ((context: Context, fact: string) => Value);
export type Answer = Readonly<Record<string, Value>>;
export type KnownFact = readonly [name: RegExp, peer: Expected, skiff: Expected];

/** Its lifetime is the versions of the peer that it applies to. */
export interface Known extends Lifetime {
  readonly reason: string;
  /** Matched against "METHOD PATH CONTENT-TYPE BODY". */
  readonly request: RegExp;
  readonly when?: (context: Context) => boolean;
  /** The facts that may differ, with the value on each side. */
  readonly facts?: readonly KnownFact[];
  /**
   * The errors that only this side reports, as "CODE FIELD: MESSAGE", or "CODE: MESSAGE". If a rule names none for
   * a side, that side must report the other side's remaining errors, or succeed if none remains. If it names some for
   * both, each needs its counterpart at the same field.
   */
  readonly peer?: RegExp;
  readonly skiff?: RegExp;
  /** Skiff's error comes before validation, so it cannot have the errors that the peer finds there. */
  readonly refusesEarly?: true;
  /** Where only Skiff succeeds, it must return this. Default: the stored object with the request's changes. */
  readonly answer?: (context: Context) => Answer;
  /** The fields of the request that this write does not store. */
  readonly ignores?: RegExp;
}

export const fits = (value: string | undefined, expected: Value): boolean =>
  expected instanceof RegExp ? expected.test(value ?? '') : value === expected;

export const ANY = /^/;
export const PRESENT = /./;
export const asBefore: Expected = ({ before }, fact) => before.get(fact);
/** The value of a fact that says that a manager owns a field. */
export const owned = ({ skiff }: Context): string | undefined => skiff.get('object apiVersion')?.slice(1, -1);
/** The field that a fact of managedFields names, up to its first list. */
export const ownedField = (fact: string): string =>
  fact.replace(/^\S+ \S+ \./, 'object ').replace(/\.([kv]:.*|\.)$/, '');

export const changed = ({ before, skiff }: Context): string[] =>
  [...before.keys(), ...skiff.keys()].filter((key) => key !== REORDERED && before.get(key) !== skiff.get(key));
export const keeps = (facts: RegExp) => (context: Context) => !changed(context).some((key) => facts.test(key));
export const keepsSpec = keeps(/^object (?!metadata\.)/);

export const RESOURCE_VERSION = /^object metadata\.resourceVersion$/;
export const SAME_VERSION = `"${CURRENT_VERSION}"`;
export const sameGeneration: KnownFact = [/^object metadata\.generation$/, PRESENT, asBefore];
/** The writer does not take these fields from their managers. */
export const sameManagers = (fields: RegExp): KnownFact => [
  new RegExp(`^managedFields \\S+ ${fields.source}`),
  ANY,
  asBefore,
];
