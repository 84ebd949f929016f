import { expect, test } from 'vitest';
import { NAMESPACE, testCluster } from '../../../../test/support/controller-cluster.ts';
import { statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { REVISION_LABEL } from '../shared/revisions.ts';
import { membersOf, plan } from './plan.ts';

const MAX_INT32 = 2 ** 31 - 1;

/** Plans for a set of `replicas` from ordinal 5 on, whose pods are ready and outdated. */
async function planFor(podManagementPolicy: 'Parallel' | 'OrderedReady', replicas: number, ordinals: number[]) {
  const cluster = await testCluster();
  const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i' }] } };
  const set = await cluster.create(statefulsets, {
    metadata: { name: 'db', namespace: NAMESPACE },
    spec: { replicas, podManagementPolicy, ordinals: { start: 5 }, selector: { matchLabels: { a: 'b' } }, template },
  });
  for (const ordinal of ordinals) {
    const metadata = { name: `db-${ordinal}`, labels: { [REVISION_LABEL]: 'old' } };
    await cluster.create(pods, { metadata, spec: template.spec });
  }
  await cluster.ready();
  const members = membersOf(set, await cluster.list(pods));
  await cluster.stop();
  const { create, outdated } = plan(set, members, 'new', cluster.clock.now(), defaultFeatures);
  return { create, outdated: outdated.map(({ metadata }) => metadata.name) };
}

test('an ordered set of two billion replicas plans its next pod', async () => {
  expect(await planFor('OrderedReady', MAX_INT32, [5, 6, 2_000_000_000])).toEqual({ create: [7], outdated: [] });
});

test('a parallel set of two billion replicas plans one burst, lowest ordinals first', async () => {
  const { create, outdated } = await planFor('Parallel', MAX_INT32, [6, 2_000_000_000]);
  expect(create).toEqual([5, ...Array.from({ length: 499 }, (_, i) => 7 + i)]);
  expect(outdated).toEqual([]);
});

test('a missing pod blocks the update of lower ordinals only', async () => {
  expect(await planFor('Parallel', 3, [5, 7])).toEqual({ create: [6], outdated: ['db-7'] });
  expect(await planFor('Parallel', 3, [5, 6])).toEqual({ create: [7], outdated: [] });
});
