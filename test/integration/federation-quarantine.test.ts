import { expect, onTestFinished, test } from 'vitest';
import { templateKey } from '../../src/addons/federation/api/names.ts';
import { deployments, startCluster } from '../../src/testing/cluster/index.ts';
import { fakeWorkGuard } from '../support/fake-work-guard.ts';
import { createPolicy, startMember, workload } from '../support/federation.ts';

test('a template that the crash guard skips does not hold back the deletion of others', async () => {
  const guard = fakeWorkGuard('federation', templateKey(deployments, 'default', 'skipped'));
  const hub = await startCluster({ addons: ['federation'], nodes: 0 });
  const member = await startMember(hub, 'a', { nodes: 0 });
  onTestFinished(() => hub.stop().finally(member.stop));
  const api = hub.client.resource(deployments);
  const copies = async () =>
    (await member.client.resource(deployments).list('default')).items.map(({ metadata }) => metadata.name);
  for (const name of ['skipped', 'web']) await api.create('default', workload(name, 0));
  await createPolicy(hub.client, 'default');
  await expect.poll(copies).toEqual(['web']);

  await api.delete('default', 'web');
  await expect.poll(copies).toEqual([]);
  guard.release();
  await expect.poll(copies).toEqual(['skipped']);
});
