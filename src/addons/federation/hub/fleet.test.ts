import { expect, onTestFinished, test, vi } from 'vitest';
import { SuspendableClock } from '../../../../test/support/suspendable-clock.ts';
import {
  clusterprofiles,
  MANAGER,
  MANAGER_LABEL,
  TAINTS_ANNOTATION,
} from '../../../kube/api/contracts/federation/cluster-profile.ts';
import { InformerFactory } from '../../../kube/client/informer.ts';
import { installCrds } from '../../../kube/component-base/install-crds.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { silent as log } from '../../../lib/log.ts';
import { startCluster } from '../../../testing/cluster/index.ts';
import { clusterProfileCrd } from '../api/crds.ts';
import { HUB_NAMESPACE } from '../api/names.ts';
import { standingOf } from '../scheduling/eligibility.ts';
import { Fleet } from './fleet.ts';

test("the hub's downtime does not count against the toleration of a member's taint", async () => {
  const hub = await startCluster({ nodes: 0 });
  onTestFinished(() => hub.stop());
  const { client } = hub;
  await installCrds(client, realClock, { addon: 'federation', crds: [clusterProfileCrd] });
  const taints = JSON.stringify([{ key: 'k', effect: 'NoExecute', timeAdded: '2020-01-01T00:00:00Z' }]);
  await client.resource(clusterprofiles).create(HUB_NAMESPACE, {
    metadata: { name: 'a', labels: { [MANAGER_LABEL]: MANAGER }, annotations: { [TAINTS_ANNOTATION]: taints } },
    spec: { clusterManager: { name: MANAGER } },
  });
  const clock = new SuspendableClock();
  const informers = new InformerFactory(client, { clock, log });
  const onClustersChanged = vi.fn();
  const fleet = new Fleet({ client, informers, clock, log }, 'hub', { onClustersChanged } as never);
  onTestFinished(async () => {
    await fleet.stop();
    informers.stop();
  });
  informers.start();
  await informers.waitForSync();
  // The hub is still being assembled, and would crash.
  clock.jump(60_000);
  await clock.advance(2000);
  expect(onClustersChanged).not.toHaveBeenCalled();
  await fleet.start();
  const rules = { clusterTolerations: [{ key: 'k', operator: 'Exists', tolerationSeconds: 60 } as const] };
  const states = () => fleet.clusters.map((one) => standingOf(one, rules, clock.now(), false).state);
  await clock.advance(28_000);
  clock.jump(3_600_000);
  expect(states()).toEqual(['kept']);
  await clock.advance(29_000);
  expect(states()).toEqual(['kept']);
  await clock.advance(1000);
  expect(states()).toEqual(['evicted']);
});
