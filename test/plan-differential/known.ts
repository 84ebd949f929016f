/** The cases whose plans differ from what happens, each with exactly its differences. They do not fail a run. */

import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import type { Comparison } from './compare.ts';

type Expected = Pick<Comparison, 'result' | 'differences'>;

const missed = (fact: string) => `happened, but was not planned: ${fact}`;
const notKnown = (...differences: string[]): Expected => ({ result: 'not known', differences });
const notStarting = missed('not-starting Deployment/web');
const stalledRollout = notKnown('planned, but did not happen: restart Deployment/web', notStarting);
const stuck = (object: string) => notKnown(missed(`stuck ${object}`), missed('stuck Database/main'));

export const known: Readonly<Record<string, Expected>> = {
  // A plan applies CRDs first and warns, as docs/guides/plan.md says. kubectl needs a second run.
  'definition-in-file': { result: 'mismatch', differences: [missed('refused Database/main')] },
  'namespace-has-finalizer': stuck('Namespace/namespace-has-finalizer'),
  'definition-has-finalizer': stuck('CustomResourceDefinition/databases.definition-has-finalizer.example.com'),
  'replicas-left-to-autoscaler': notKnown(missed('restart Deployment/web')),
  'provisioner-is-absent': notKnown(notStarting),
  'webhook-is-down': stalledRollout,
  'image-not-published': stalledRollout,
  'image-runs-as-root': stalledRollout,
};

export function isUnexplained(name: string, { result, differences }: Expected): boolean {
  const expected = known[name] ?? { result: 'match', differences: [] };
  return result !== expected.result || !deepEqual(differences.toSorted(), expected.differences.toSorted());
}
