/** What must follow when a rule expects other pods than the peer's: the counts, endpoints and budget of those pods. */

import { stableStringify } from '../../../src/kube/api/helpers/template-hash.ts';
import { isJsonObject } from '../../../src/kube/schema/json/json.ts';
import { scaledValue } from '../../../src/kube/schema/scalars/int-or-string.ts';
import { valueAt, withValue } from '../../differential/json-paths.ts';
import { SHARED_NODE } from '../steps.ts';
import type { Outcome } from '../view.ts';
import {
  at,
  BUDGET,
  type Context,
  conditionOf,
  count,
  type Expectation,
  has,
  hasEnded,
  isActive,
  isReady,
  isTerminating,
  itemsAt,
  lacks,
  ofKind,
  omits,
  ownerOf,
  podsOf,
  TRIGGER_TIME,
  uidOf,
  when,
} from './rule.ts';

export const activePods = (side: Outcome, owner: string): string[] =>
  podsOf(side, owner).filter((pod) => isActive(side, pod));
export const availablePods = (side: Outcome, owner: string): string[] =>
  activePods(side, owner).filter((pod) => {
    const since = at(side, pod, `${conditionOf(side, pod, 'Ready')}.lastTransitionTime`);
    return isReady(side, pod) && (since === '$LONG_AGO' || count(side, owner, 'spec.minReadySeconds') === 0);
  });
export const isOnDeletedNode = (side: Outcome, pod: string): boolean =>
  ![SHARED_NODE, ...side.nodes].includes(String(at(side, pod, 'spec.nodeName') ?? SHARED_NODE));

/** A number or a percentage of `total`. */
export const amountOf = (value: unknown, total: number, roundsUp = true): number =>
  scaledValue(typeof value === 'string' ? value : Number(value ?? 0), total, roundsUp);

/** The API omits most zeros. */
export const counts = (key: string, fields: Record<string, number>): Expectation[] =>
  Object.entries(fields).flatMap(([field, n]) => [
    has(key, ['status', field], n),
    ...when(n === 0, lacks(key, ['status', field])),
  ]);

/** Controllers and admission add fields and list items to a template. */
function includes(whole: unknown, part: unknown): boolean {
  if (Array.isArray(part))
    return Array.isArray(whole) && part.every((item) => whole.some((one) => includes(one, item)));
  return isJsonObject(part)
    ? Object.keys(part).every((key) => includes(valueAt(whole, [key]), part[key]))
    : whole === part;
}

/**
 * For a rule that has checked how many pods Skiff runs. Apart from its deletion, each must be one that the peer has or
 * that Skiff had, or be new and have its owner's template. `rename` turns the peer's hashes into Skiff's.
 */
export function otherPods(context: Context, rename = (json: string) => json): Expectation[] {
  const { peer, skiff, before } = context;
  const textOf = (side: Outcome, pod: string) =>
    stableStringify(at(side, pod)).replace(/"deletion(GracePeriodSeconds":\d+|Timestamp":"\$TIME"),/g, '');
  const seen = [peer, before].flatMap((side) => ofKind(side, 'Pod').map((pod) => rename(textOf(side, pod))));
  const isNew = (pod: string) =>
    at(skiff, pod, 'status.phase') === 'Pending' &&
    includes(at(skiff, pod), at(skiff, String(ownerOf(skiff, pod)).replace(/~.*/, ''), 'spec.template'));
  const pods = ofKind(skiff, 'Pod');
  const ofSkiff = (test: (pod: string) => boolean) => pods.filter(test).length;
  const serving = (side: Outcome) => ofKind(side, 'Pod').filter((pod) => isActive(side, pod) && isReady(side, pod));
  const orphans = (side: Outcome) => ofKind(side, 'Pod').filter((pod) => !ownerOf(side, pod)).length;
  return when(
    pods.every((pod) => seen.includes(textOf(skiff, pod)) || isNew(pod)) && orphans(skiff) === orphans(peer),
    ...[...pods, ...ofKind(peer, 'Pod')].map((pod) => has(pod, '', at(skiff, pod))),
    ...[0, serving(peer).length - serving(skiff).length].map((n) =>
      has('extremes', 'activePods', ofSkiff((pod) => isActive(skiff, pod)) + n),
    ),
    has(
      'extremes',
      'unfinishedPods',
      ofSkiff((pod) => !hasEnded(skiff, pod)),
    ),
    has('extremes', 'readyPodsLost', serving(before).length - serving(skiff).length),
    has(
      'extremes',
      'podsCreated',
      ofSkiff((pod) => isActive(skiff, pod) && isNew(pod)),
    ),
    ...endpointsOfPods(context),
    ...budgetOfPods(context),
  );
}

/** In the order of a snapshot. */
export const sorted = (items: readonly unknown[]): unknown[] =>
  items
    .map((item) => stableStringify(item))
    .sort()
    .map((text): unknown => JSON.parse(text));

/** For the Service of a workload, which has one port. */
function endpointsOfPods({ peer, skiff, before }: Context): Expectation[] {
  const [slice, object] = ['EndpointSlice/web-*', 'Endpoints/web'];
  const listed = [peer, before].flatMap((side) => itemsAt(side, slice, 'endpoints'));
  const pods = ofKind(skiff, 'Pod').filter(
    (pod) => at(skiff, pod, 'metadata.labels.app') === 'web' && at(skiff, pod, 'status.podIP') && !hasEnded(skiff, pod),
  );
  const find = (among: readonly unknown[], pod: string) =>
    among.find(
      (one) =>
        valueAt(one, ['targetRef', 'uid']) === uidOf(skiff, pod) &&
        valueAt(one, ['nodeName']) === at(skiff, pod, 'spec.nodeName'),
    );
  const endpoints = pods
    .filter((pod) => !isOnDeletedNode(skiff, pod))
    .map((pod) => {
      const [serving, terminating] = [isReady(skiff, pod), isTerminating(skiff, pod)];
      return withValue(find(listed, pod), ['conditions'], { ready: serving && !terminating, serving, terminating });
    });
  const lists = ['addresses', 'notReadyAddresses'];
  const known = [peer, before].flatMap((side) => lists.flatMap((list) => itemsAt(side, object, `subsets.0.${list}`)));
  const addresses = lists.flatMap((list, i) => {
    const some = pods.filter((pod) => isActive(skiff, pod) && isReady(skiff, pod) === (i === 0));
    return some.length > 0 ? [[list, sorted(some.map((pod) => find(known, pod) ?? {}))]] : [];
  });
  const subset = { ...Object.fromEntries(addresses), ports: [{ port: 80, protocol: 'TCP' }] };
  return [
    has(slice, 'endpoints', sorted(endpoints)),
    has(object, 'subsets', addresses.length > 0 ? [subset] : undefined),
    // The deletion of a pod has no trigger time.
    ...[slice, object].map((key) => lacks(key, TRIGGER_TIME)),
  ];
}

export function selectedByBudget(side: Outcome): string[] {
  const selectsAll = JSON.stringify(at(side, BUDGET, 'spec.selector')) === '{}';
  return ofKind(side, 'Pod').filter((pod) => selectsAll || at(side, pod, 'metadata.labels.app') === 'web');
}

export function budgetOfPods({ skiff }: Context): Expectation[] {
  const [minAvailable, maxUnavailable] = ['minAvailable', 'maxUnavailable'].map((one) =>
    at(skiff, BUDGET, ['spec', one]),
  );
  const pods = selectedByBudget(skiff);
  const scale = count(skiff, 'Deployment/web', 'spec.replicas') + count(skiff, 'StatefulSet/web', 'spec.replicas');
  const expectedPods = typeof minAvailable === 'number' || pods.length === 0 ? pods.length : scale;
  const desiredHealthy =
    minAvailable === undefined
      ? Math.max(0, expectedPods - amountOf(maxUnavailable, expectedPods))
      : amountOf(minAvailable, expectedPods);
  const currentHealthy = pods.filter((pod) => isActive(skiff, pod) && isReady(skiff, pod)).length;
  const disruptionsAllowed = expectedPods && Math.max(0, currentHealthy - desiredHealthy);
  return [
    ...counts(BUDGET, { expectedPods, desiredHealthy, currentHealthy, disruptionsAllowed }),
    has(BUDGET, 'status.conditions.0.status', disruptionsAllowed ? 'True' : 'False'),
    has(BUDGET, 'status.conditions.0.reason', disruptionsAllowed ? 'SufficientPods' : 'InsufficientPods'),
    has(BUDGET, 'status.conditions.0.message', ''),
    omits(`${BUDGET} Warning CalculateExpectedPodCountFailed from controllermanager`),
  ];
}
