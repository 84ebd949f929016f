import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { testCluster } from '../../test/support/controller-cluster.ts';
import { serveNodeVolumes } from '../../test/support/node-volumes.ts';
import { nodes, persistentvolumes } from '../api/core/v1.gen.ts';
import { nodeTerm } from '../api/helpers/local-volumes.ts';
import { CAPACITY_ANNOTATION, SIZED_DRIVER } from '../api/helpers/sized-volumes.ts';
import { realClock as clock } from '../utils/async/clock.ts';
import type { Progress } from '../utils/progress.ts';
import { describeVolumes, moveVolumes } from './commands.ts';

const IMAGE = 'sized-00000000-0000-0000-0000-000000000001';

test('a volume whose data only the target has is switched to it, as after a restore of older objects', async () => {
  const cluster = await testCluster();
  onTestFinished(() => cluster.stop());
  const { client } = cluster;
  for (const name of ['a', 'b']) {
    await client.resource(nodes).create('', { metadata: { name, annotations: { [CAPACITY_ANNOTATION]: '1' } } });
    const body = { status: { conditions: [{ type: 'Ready', status: 'True' }] } };
    await client.resource(nodes).patch('', name, { type: 'merge', body }, { subresource: 'status' });
  }
  await client.resource(persistentvolumes).create('', {
    metadata: { name: 'pv' },
    spec: {
      capacity: { storage: '16Mi' },
      accessModes: ['ReadWriteOnce'],
      csi: { driver: SIZED_DRIVER, volumeHandle: IMAGE },
      nodeAffinity: { required: { nodeSelectorTerms: [nodeTerm(await client.resource(nodes).get('', 'a'))] } },
    },
  });
  const { server, directories } = await serveNodeVolumes('a', 'b');
  const progress: Progress = { step: (_, work) => work(() => {}), say: () => {} };
  const move = () =>
    moveVolumes({ client, clock, progress, config: { server } }, { names: ['pv'], namespace: 'default', to: 'b' });
  await expect(move()).rejects.toThrow('node a has no data for the volume pv: mount its disk');
  expect(await describeVolumes(client)).toMatchObject([{ node: 'a', state: 'ready' }]);

  const dir = directories[1]?.pathOf(IMAGE) ?? expect.unreachable();
  mkdirSync(dir);
  writeFileSync(join(dir, 'block.img'), 'newest');
  await move();
  expect(await describeVolumes(client)).toMatchObject([{ node: 'b', state: 'ready' }]);
  expect(readFileSync(join(dir, 'block.img'), 'utf8')).toBe('newest');
});
