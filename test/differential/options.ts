/** Query parameters and DeleteOptions: each is usually absent, and sometimes invalid. */

import type { Chance } from '../fuzz/chance.ts';
import { CURRENT_UID, CURRENT_VERSION } from './session.ts';
import { NAME } from './templates.ts';

type Choices<T> = Readonly<Record<string, readonly [oneIn: number, ...values: T[]]>>;

function choose<T>(chance: Chance, choices: Choices<T>): Record<string, T> {
  const chosen = Object.entries(choices).filter(([, [oneIn]]) => chance.oneIn(oneIn));
  return Object.fromEntries(chosen.map(([name, [, ...values]]) => [name, chance.pick(values)]));
}

export const writeOptions = (chance: Chance) =>
  choose<string>(chance, {
    fieldManager: [2, ...'ab'.repeat(60), '', 'm'.repeat(129), '\u0001'],
    fieldValidation: [5, ...'Strict Strict Warn Ignore '.repeat(8).split(' '), 'strict'],
    force: [400, 'true', 'false'],
  });

export const applyOptions = (chance: Chance, fieldManager: string) => ({
  fieldManager,
  ...choose<string>(chance, { force: [2, 'true'], fieldValidation: [8, 'Strict', 'Ignore'] }),
});

const policies = ['Background', 'Foreground', 'Orphan', 'Background', 'Foreground', 'Orphan', 'orphan', ''];

export const deleteOptions = (chance: Chance) =>
  choose<unknown>(chance, {
    kind: [3, 'DeleteOptions'],
    apiVersion: [3, 'v1', 'meta.k8s.io/v1'],
    propagationPolicy: [2, ...policies],
    gracePeriodSeconds: [3, 0, 1, 60, -1],
    orphanDependents: [8, true, false],
    ignoreStoreReadErrorWithClusterBreakingPotential: [30, true, false],
    preconditions: [
      4,
      {},
      { uid: CURRENT_UID },
      { resourceVersion: CURRENT_VERSION },
      { uid: 'a' },
      { resourceVersion: '1' },
    ],
  });

export const deleteQuery = (chance: Chance) =>
  choose<string>(chance, {
    propagationPolicy: [2, ...policies],
    gracePeriodSeconds: [3, '0', '5', '-1', 'a'],
    orphanDependents: [8, 'true', 'false'],
  });

const labelSelectors = [
  'a',
  '!a',
  'app=a',
  'a!=b',
  'a in (a,b)',
  'app notin (a),!b',
  'a>1',
  'a=',
  'a in ()',
  'a==a',
  'a in a',
  '-a',
];

/** `fields` are dotted paths of the kind, of which few can be selected. */
export const listOptions = (chance: Chance, fields: readonly string[]) =>
  choose<string>(chance, {
    labelSelector: [3, ...labelSelectors],
    fieldSelector: [
      2,
      `metadata.name=${NAME}`,
      'metadata.namespace!=a',
      `${chance.pick(fields)}${chance.pick(['=a', '!=a', '=', '=false', '=0'])}`,
    ],
    limit: [5, '1', '500', '0', '-1', 'a'],
    resourceVersion: [6, '0', '0', '', CURRENT_VERSION, 'a', '-1'],
    resourceVersionMatch: [12, 'NotOlderThan', 'Exact', 'a'],
    continue: [25, 'a', 'e30'],
    timeoutSeconds: [15, '30', '0', 'a'],
    allowWatchBookmarks: [20, 'true'],
    sendInitialEvents: [30, 'true', 'false'],
  });
