import { expect, test } from 'vitest';
import { FakeHost } from '../../../../test/support/fake-host.ts';
import { memoryCluster } from '../../../../test/support/served-cluster.ts';
import { PENDING_HOOKS } from '../../../kube/api/contracts/backup-hooks.ts';
import { configmaps, pods } from '../../../kube/api/core/v1.gen.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { finishAbandonedHooks, hooksFor } from './pending-hooks.ts';

test('an after-hook stays on record until its pod is reached, has stopped or is replaced', async () => {
  const { log } = new FakeHost();
  const { client, addPod } = await memoryCluster();
  const [cluster, api] = [
    { client, config: { server: 'https://127.0.0.1:1' }, clock: new FakeClock() },
    client.resource(pods),
  ];
  const add = (name: string) =>
    addPod(name, 'a', {
      metadata: { annotations: { 'skiff.dev/backup-after': 'unlock' } },
      spec: { containers: [{ name: 'c', image: 'i' }] },
      status: { containerStatuses: [{ name: 'c', state: { running: {} } }] },
    });
  const pending = async () =>
    Object.values((await client.resource(configmaps).get(PENDING_HOOKS.namespace, PENDING_HOOKS.name)).data ?? {});
  for (const name of ['away', 'replaced', 'stopped']) await add(name);
  await hooksFor(cluster, log.add).before((await api.list('default')).items);
  expect(await pending()).toHaveLength(3);
  await api.delete('default', 'replaced', { gracePeriodSeconds: 0 });
  await add('replaced');
  await api.updateStatus({ ...(await api.get('default', 'stopped')), status: {} });
  expect(await log.of(finishAbandonedHooks(cluster, log.add))).toMatch(
    /^pod default\/away: its command skiff.dev\/backup-after failed.*$/,
  );
  expect(await pending()).toEqual(['default/away']);
});
