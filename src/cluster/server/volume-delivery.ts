import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../client/client.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { PENDING_DIR } from '../../volumes/images/volume-directory.ts';
import type { Runtime } from './runtime.ts';

/** After a restore, sends the volumes of other machines to them. */
export async function deliverRestoredVolumes(
  paths: ClusterPaths,
  client: Client,
  { manager, clock, log }: Runtime,
): Promise<void> {
  const dir = join(paths.localVolumes, PENDING_DIR);
  if (!existsSync(dir)) return;
  const { loadKubeconfig } = await import('../../client/http/kubeconfig.ts');
  const { startVolumeDelivery } = await import('../../volumes/deliver.ts');
  const config = () => loadKubeconfig(paths.adminKubeconfig);
  manager.add(
    'volume delivery',
    startVolumeDelivery({ dir, client, config, clock, log: log.child({ component: 'volumes' }) }),
  );
}
