import { expect, it } from 'vitest';
import { coreFixture } from '../../../../../test/support/core-fixture.ts';
import { strategies } from '../../../../control-plane/apiserver/strategies/index.ts';
import { nodes } from '../../../../kube/api/core/v1.gen.ts';
import { csinodes } from '../../../../kube/api/storage/v1.gen.ts';
import { reconcileCsiNode } from './csi-node.ts';

it('adds and removes a driver that sorts before one without topology', async () => {
  await using fixture = coreFixture({ strategies });
  const { client } = fixture;
  await client.resource(nodes).create('', { metadata: { name: 'node' } });
  for (const names of [['b.example.com'], ['a.example.com', 'b.example.com'], ['b.example.com']]) {
    const info = { nodeId: 'node', maxVolumesPerNode: '0', accessibleTopology: null };
    const registered = new Map(names.map((name) => [name, info]));
    await reconcileCsiNode(client, 'node', registered, () => false);
    const { drivers } = (await client.resource(csinodes).get('', 'node')).spec;
    expect(drivers).toEqual(names.map((name) => ({ name, nodeID: 'node', topologyKeys: null })));
  }
});
