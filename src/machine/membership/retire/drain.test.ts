import { expect, test } from 'vitest';
import { podDraft } from '../../../../test/support/pods.ts';
import { memoryCluster } from '../../../../test/support/served-cluster.ts';
import { nodes, persistentvolumes, pods } from '../../../kube/api/core/v1.gen.ts';
import { uniqueVolumeName } from '../../../kube/api/helpers/volume-attachments.ts';
import { evictPods } from './drain.ts';

test('a drain waits until the volumes of evicted pods are unstaged, but not for those of a DaemonSet', async () => {
  const { client } = await memoryCluster();
  const driver = 'disks.example.com';
  await client.resource(nodes).create('', { metadata: { name: 'a' } });
  const use = (...names: string[]) => {
    const volumesInUse = names.map((name) => uniqueVolumeName(driver, name));
    const body = { status: { conditions: [{ type: 'Ready', status: 'True' }], volumesInUse } };
    return client.resource(nodes).patch('', 'a', { type: 'merge', body }, { subresource: 'status' });
  };
  for (const name of ['data', 'logs'])
    await client.resource(persistentvolumes).create('', {
      metadata: { name },
      spec: {
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: '1Gi' },
        claimRef: { namespace: 'default', name },
        csi: { driver, volumeHandle: name },
      },
    });
  const agent = podDraft('agent', {
    nodeName: 'a',
    volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'logs' } }],
  });
  const owner = { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'agent', uid: 'agent', controller: true };
  await client.resource(pods).create('default', { ...agent, metadata: { name: 'agent', ownerReferences: [owner] } });
  await use('data', 'logs');
  expect(await evictPods(client, ['a'])).toEqual(['volume data to be unstaged']);
  await use('logs');
  expect(await evictPods(client, ['a'])).toEqual([]);
});
