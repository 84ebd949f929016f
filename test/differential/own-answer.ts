/** Checks a response of Skiff's that has no counterpart, because a rule excuses the peer's other status code. */

import { quantityNumber } from '../../src/kube/schema/scalars/quantity.ts';
import type { Facts } from './facts.ts';
import { isWithin, requested, withoutIndexes, ZERO_TIME } from './known/requested.ts';
import { type Context, changed, fits, type Known, owned, ownedField, SAME_VERSION } from './known/rule.ts';
import { CURRENT_UID, isStoredWrite, NOW } from './session.ts';

const reasons: Readonly<Record<string, RegExp>> = {
  400: /^BadRequest$/,
  403: /^Forbidden$/,
  409: /^Conflict$/,
  422: /^Invalid$/,
  500: /^(InternalError)?$/,
};

const ZERO = /^(null|""|0|false|\{\}|\[\])$/;
const DIRECTIVE = /[ .]\$(patch|retainKeys|setElementOrder|deleteFromPrimitiveList)/;
/** Those of custom-resources.ts. */
const CUSTOM_DEFAULTS =
  /^object spec\.(replicas=1|maxReplicas=10|strategy\.type="Rolling"|.*\.(protocol="TCP"|weight=1))$/;

const isZero = (value: string) => ZERO.test(value) || ZERO_TIME.test(value);
const objectFacts = (facts: Facts) => [...facts.keys()].filter((fact) => fact.startsWith('object '));

/** The values of the fact in any item of its lists. */
const valuesOf = (facts: Facts, fact: string) =>
  [...facts].flatMap(([other, value]) => (withoutIndexes(other) === withoutIndexes(fact) ? value : []));

/** The server writes times and quantities in their canonical form. */
function isSame(given: string, stored: string): boolean {
  if (given === stored) return true;
  const [a = '', b = ''] = [given, stored].map((json) => json.replaceAll('"', ''));
  if (/^\d{4}-\d\d-\d\dT/.test(a)) return Math.abs(Date.parse(a) - Date.parse(b)) < 1000;
  const isQuantity = (text: string) => /^[+-]?[\d.]+([numkMGTPE]|[KMGTPE]i|e-?\d+)?$/.test(text);
  return stored.startsWith('"') && isQuantity(a) && isQuantity(b) && quantityNumber(a) === quantityNumber(b);
}

const managerOf = ({ request }: Context) => /[?&]fieldManager=([^&]+)/.exec(request.path)?.[1] ?? 'differential';
const isWriters = (fact: string, context: Context) => fact.startsWith(`managedFields ${managerOf(context)}/`);

/** The values that the server chooses. */
function systemFacts(context: Context, rules: readonly Known[]): Record<string, readonly (string | undefined)[]> {
  const { request, before, skiff } = context;
  const isNew = skiff.get('code') === '201';
  const changes = changed(context).filter((fact) => !/^(code|warning|object metadata\.resourceVersion)/.test(fact));
  const generation = before.get('object metadata.generation');
  const isRaised = generation && changes.some((fact) => /^object (?!metadata|status)/.test(fact));
  const kept = (field: string) => [isNew ? undefined : before.get(`object metadata.${field}`)];
  const namespace = /\/namespaces\/([^/]+)\/\w/.exec(request.path)?.[1];
  const dryVersion = isNew ? undefined : SAME_VERSION;
  return {
    ...(isNew && !requested(request).has('object metadata.name') && { name: ['"generated-xxxxx"'] }),
    namespace: [JSON.stringify(namespace)],
    uid: [`"${CURRENT_UID}"`],
    creationTimestamp: [`"${NOW}"`],
    resourceVersion: [
      isStoredWrite(request) && (isNew || changes.length > 0) ? '"new"' : dryVersion,
      // A field that is dropped still renews the time of its manager.
      ...(isStoredWrite(request) && rules.some(({ ignores }) => ignores) ? ['"new"'] : []),
    ],
    generation: isNew
      ? ['1', requested(request).get('object metadata.generation')]
      : [isRaised ? String(Number(generation) + 1) : generation],
    deletionTimestamp: kept('deletionTimestamp'),
    deletionGracePeriodSeconds: kept('deletionGracePeriodSeconds'),
    selfLink: [undefined],
  };
}

/** Whether the write may remove or reset a stored fact that it does not set. */
function mayRemove(fact: string, given: Facts, context: Context): boolean {
  const { request, before } = context;
  if (request.method === 'PUT') return true;
  if (request.contentType?.includes('apply-patch')) {
    const isApplied = (entry: string) => isWriters(entry, context) && /^\S+ \S+\/Apply/.test(entry);
    if (before.keys().some((entry) => isApplied(entry) && isWithin(fact, ownedField(entry)))) return true;
  }
  // A patch replaces what it sets to null or gives a directive, and a list that it does not merge by key.
  const isMerged = (list: string) =>
    /apply|strategic/.test(request.contentType ?? '') &&
    before.keys().some((entry) => /\.[kv]:/.test(entry) && ownedField(entry) === list);
  return objectFacts(given).some((set) => {
    const steps = withoutIndexes(set.split(DIRECTIVE)[0] ?? set).split('[]');
    return isWithin(withoutIndexes(fact), steps.slice(0, isMerged(steps[0] ?? '') ? 2 : 1).join('[]'));
  });
}

/** The facts of a written object that follow neither from the request nor from the stored object. */
function wrongInObject(context: Context, rules: readonly Known[]): string[] {
  const { request, skiff } = context;
  const before: Facts = skiff.get('code') === '201' ? new Map() : context.before;
  const given = requested(request);
  const system = systemFacts(context, rules);
  const subresource = /\/(status|resize|ephemeralcontainers)(\?|$)/.exec(request.path)?.[1];
  const isIgnored = (fact: string) =>
    rules.some(({ ignores }) => ignores?.test(fact)) ||
    DIRECTIVE.test(fact) ||
    (subresource === 'status' && fact.startsWith('object spec'));
  // Which of these a write changes depends on the kind.
  const mayBeIgnored = (fact: string) =>
    fact.endsWith('.unknownField') || (subresource === 'status') !== fact.startsWith('object status');

  function isRight(fact: string): boolean {
    const [value, asked] = [skiff.get(fact), given.get(fact)];
    const chosen = system[fact.replace('object metadata.', '')];
    if (chosen) return chosen.includes(value);
    if (isIgnored(fact)) return value === before.get(fact);
    if (mayBeIgnored(fact) && value === before.get(fact)) return true;
    if (asked !== undefined && !isZero(asked) && !valuesOf(skiff, fact).some((one) => isSame(asked, one))) return false;
    if (value === undefined || isZero(value))
      return isZero(before.get(fact) ?? 'null') || asked !== undefined || mayRemove(fact, given, context);
    if (valuesOf(given, fact).some((one) => isSame(one, value))) return true;
    if (request.path.includes('/differential.') && CUSTOM_DEFAULTS.test(`${fact}=${value}`)) return true;
    return valuesOf(before, fact).includes(value) && (asked === undefined || fact.includes('['));
  }

  const systemFields = Object.keys(system).map((field) => `object metadata.${field}`);
  // Managers are recorded before a gated field is dropped, but not for what a subresource cannot change.
  const dropped = subresource ? [] : objectFacts(given).filter((fact) => isIgnored(fact) && !before.has(fact));
  const moved = [...changed(context), ...dropped];
  const touched = [...objectFacts(given).filter((fact) => !isIgnored(fact)), ...moved];
  const isOwnedRightly = (fact: string) =>
    skiff.get(fact) === before.get(fact) ||
    // A manager that loses a struct's last member keeps the struct.
    (skiff.has(fact) && skiff.get(fact) === before.get(`${fact}..`)) ||
    JSON.stringify(request.body).includes('managedFields') ||
    (skiff.has(fact)
      ? isWriters(fact, context) &&
        skiff.get(fact) === owned(context) &&
        touched.some((one) => isWithin(one, ownedField(fact)))
      : isWriters(fact, context) || moved.some((one) => isWithin(one, ownedField(fact))));
  return [...new Set([...skiff.keys(), ...before.keys(), ...objectFacts(given), ...systemFields])].filter((fact) =>
    fact.startsWith('managedFields') ? !isOwnedRightly(fact) : fact.startsWith('object ') && !isRight(fact),
  );
}

/** The peer has stopped before the stage that warns, so a warning need only be about a field of the object. */
function isAboutTheObject(warning: string, { request, before }: Context): boolean {
  const field = /^warning (?:(?:unknown|duplicate) field ")?([\w.]+)/.exec(warning)?.[1];
  return [...requested(request).keys(), ...before.keys()].some((fact) => isWithin(fact, `object ${field}`));
}

/** The facts of Skiff's response that are not as the rules and the request demand. */
export function wrongInOwnAnswer(context: Context, rules: readonly Known[]): string[] {
  const { peer, skiff } = context;
  const warnings = [...skiff.keys()].filter(
    (fact) => fact.startsWith('warning ') && !peer.has(fact) && !isAboutTheObject(fact, context),
  );
  if (skiff.has('reason'))
    return reasons[skiff.get('code') ?? '']?.test(skiff.get('reason') ?? '') ? warnings : ['reason'];
  const lost = [...peer.keys()].filter((fact) => fact.startsWith('warning ') && !skiff.has(fact));
  const answer = rules.map((rule) => rule.answer?.(context)).find(Boolean);
  if (!answer) return [...warnings, ...lost, ...wrongInObject(context, rules)];
  const facts = new Set([...objectFacts(skiff), ...Object.keys(answer)]);
  return [...warnings, ...lost, ...facts.values().filter((fact) => !fits(skiff.get(fact), answer[fact]))];
}
