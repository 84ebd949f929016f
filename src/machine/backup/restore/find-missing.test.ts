import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { claimWith, clusterWith } from '../../../../test/support/restore-fixture.ts';
import { volumeNamed } from '../../../../test/support/served-cluster.ts';
import { HOLD_ANNOTATION, HOLD_FOR_RESTORE } from '../../../kube/api/helpers/local-volumes.ts';
import { listClusterVolumes } from '../../../node/volumes/cluster-volumes.ts';
import { PENDING_DIR } from '../../../node/volumes/images/volume-directory.ts';
import { writeFiles } from '../../data-dir/files.testing.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { stateOf } from './find-missing.ts';

test('a held volume is lost, unless the server has yet to send it', async () => {
  const { running, client } = await clusterWith(
    claimWith('', `metadata: { annotations: { ${HOLD_ANNOTATION}: ${HOLD_FOR_RESTORE} } }`),
  );
  const cluster = { ...running, paths: clusterPaths(scratchDirectory()) };
  const [volume = expect.unreachable()] = await listClusterVolumes(client);
  const pending = join(cluster.paths.localVolumes, PENDING_DIR);
  writeFiles(pending, [volumeNamed(2)]);
  expect(await stateOf(cluster, volume, false)).toBe('lost');
  writeFiles(pending, [volume.directory]);
  await expect(stateOf(cluster, volume, false)).rejects.toThrow(/yet to send restored volumes to node a$/);
  await expect(stateOf(cluster, volume, true)).rejects.toThrow('volume move --from a');
});
