import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../test/support/backup-fixture.ts';
import { testCluster } from '../../../test/support/controller-cluster.ts';
import { hurriedClock as clock } from '../../../test/support/hurried-clock.ts';
import { serveNodeVolumes } from '../../../test/support/node-volumes.ts';
import { nodes, persistentvolumes, pods } from '../../kube/api/core/v1.gen.ts';
import { PROVISIONER } from '../../kube/api/helpers/local-path-orders.ts';
import {
  HOLD_ANNOTATION,
  HOLD_FOR_REPLICAS,
  HOLD_FOR_RESTORE,
  holdOf,
  waitOf,
} from '../../kube/api/helpers/local-volumes.ts';
import { silent as log } from '../../lib/log.ts';
import { startVolumeDelivery } from './deliver.ts';
import { NodeVolumes } from './transfer/node-volumes.ts';

const nameOf = (i: number) => `pvc-00000000-0000-0000-0000-00000000000${i}`;

/** Starts the delivery of numbered volumes. Only the node "one" answers. */
async function deliver(...volumes: { namespace: string; node?: string; podOn?: string }[]) {
  const cluster = await testCluster();
  onTestFinished(() => cluster.stop());
  const { client } = cluster;
  const { server, directories } = await serveNodeVolumes('one');
  for (const name of ['one', 'down']) await client.resource(nodes).create('', { metadata: { name } });
  const dir = scratchDirectory();
  const onNode = (i: number) => directories[0]?.pathOf(nameOf(i)) ?? expect.unreachable();
  const annotations = { 'pv.kubernetes.io/provisioned-by': PROVISIONER, [HOLD_ANNOTATION]: HOLD_FOR_RESTORE };
  for (const [i, { namespace, node = 'one', podOn }] of volumes.entries()) {
    const name = nameOf(i);
    const matchFields = [{ key: 'metadata.name', operator: 'In', values: [node] } as const];
    await client.resource(persistentvolumes).create('', {
      metadata: { name, annotations },
      spec: {
        capacity: { storage: '16Mi' },
        accessModes: ['ReadWriteOnce'],
        claimRef: { namespace, name },
        local: { path: `/volumes/${name}` },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchFields }] } },
      },
    });
    if (podOn) {
      const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid: '1', controller: true }];
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }];
      await client.resource(pods).create(namespace, {
        metadata: { name, ownerReferences },
        spec: { nodeName: podOn, containers: [{ name: 'c', image: 'i' }], volumes },
      });
    }
    for (const [path, text] of Object.entries({ [join(dir, name)]: 'good', [onNode(i)]: 'ruined' })) {
      mkdirSync(path);
      writeFileSync(join(path, 'file'), text);
    }
  }
  const delivery = startVolumeDelivery({ dir, client, config: () => ({ server }), clock, log, onReplace() {} });
  onTestFinished(() => delivery.stop());
  return {
    dir,
    onNode,
    wait: async (i: number) => waitOf(await client.resource(persistentvolumes).get('', nameOf(i))),
    client,
    isPending: (i: number) => existsSync(join(dir, nameOf(i))) || existsSync(join(dir, `${nameOf(i)}.delivered`)),
    text: (i: number) => readFileSync(join(onNode(i), 'file'), 'utf8'),
    hold: async (i: number) => holdOf(await client.resource(persistentvolumes).get('', nameOf(i))),
  };
}

describe.runIf(process.platform === 'linux')('a volume that a restore has unpacked', () => {
  test('replaces the data on its node, and waits for a silent node with old data until that is out of service', async () => {
    const { client, isPending, text, hold, wait } = await deliver(
      { namespace: 'shop' },
      { namespace: 'shop', node: 'down' },
      { namespace: 'other' },
    );
    await expect.poll(() => isPending(0)).toBe(false);
    await expect.poll(() => hold(2)).toBeUndefined();
    await expect.poll(() => wait(0)).toContain('kubectl taint node down node.kubernetes.io/out-of-service:NoExecute');
    expect(await hold(0)).toBe(HOLD_FOR_REPLICAS);

    const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
    await client.resource(nodes).patch('', 'down', { type: 'merge', body: { spec: { taints } } });
    await expect.poll(() => hold(0)).toBeUndefined();
    expect([text(0), await hold(0), await hold(1)]).toEqual(['good', undefined, HOLD_FOR_RESTORE]);
  });

  test('that was moved from a lost node loses its pod there, which has the old data', async () => {
    const { client, dir } = await deliver(
      { namespace: 'default', podOn: 'lost' },
      { namespace: 'default', podOn: 'one' },
    );
    await expect.poll(() => existsSync(dir)).toBe(false);
    const { items } = await client.resource(pods).list('default');
    expect(items.filter(({ metadata }) => !metadata.deletionTimestamp).map(({ spec }) => spec.nodeName)).toEqual([
      'one',
    ]);
  });

  test('stays closed while a node uses a volume that the backup does not know', async () => {
    using stat = vi
      .spyOn(NodeVolumes.prototype, 'stat')
      .mockImplementation(async (name) => ({ exists: true, user: name === nameOf(9) ? 'a replica' : undefined }));
    const { dir, onNode, hold, wait } = await deliver({ namespace: 'shop' });
    mkdirSync(onNode(9));
    await expect.poll(() => wait(0)).toContain(`a replica on node one still uses ${nameOf(9)}`);
    stat.mockRestore();
    await expect.poll(() => existsSync(dir)).toBe(false);
    expect([await hold(0), await wait(0)]).toEqual([undefined, undefined]);
  });

  test('stays closed while a pod in its namespace uses old data', async () => {
    using stat = vi
      .spyOn(NodeVolumes.prototype, 'stat')
      .mockImplementation(async (name) => ({ exists: true, user: name === nameOf(1) ? 'a replica' : undefined }));
    const shop = { namespace: 'shop' };
    const { dir, text, hold } = await deliver(shop, shop, shop, { namespace: 'other' });
    await expect.poll(() => hold(3)).toBeUndefined();
    expect(await Promise.all([0, 1, 2].map(hold))).toEqual([HOLD_FOR_REPLICAS, HOLD_FOR_RESTORE, HOLD_FOR_REPLICAS]);
    // The agent restarts, long after the server.
    using _ = vi.spyOn(clock, 'now').mockImplementation(() => Date.now() + 600_000);
    stat.mockClear().mockRejectedValue(new Error('no tunnel'));
    await expect.poll(() => stat.mock.calls.length).toBeGreaterThan(4);
    expect(await hold(0)).toBe(HOLD_FOR_REPLICAS);
    stat.mockRestore();
    await expect.poll(() => existsSync(dir)).toBe(false);
    for (const i of [0, 1, 2]) expect([text(i), await hold(i)]).toEqual(['good', undefined]);
  });
});
