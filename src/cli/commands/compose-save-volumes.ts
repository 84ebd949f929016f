import { existsSync } from 'node:fs';
import { clusterPaths } from '../../cluster/data-dir/paths.ts';
import { TransientVolumes } from '../../cluster/host/transient-volumes.ts';
import { realClock } from '../../utils/clock.ts';
import { messageOf } from '../../utils/message-of.ts';

const TIMEOUT_MS = 20_000;

/**
 * For `skiff down`, which deletes the containers and with them the VOLUME data of Compose projects of Skiff 0.1.0.
 * It only warns of a failure, because a broken cluster must still stop.
 */
export async function saveComposeVolumes(dataDir: string, report: (line: string) => void): Promise<void> {
  try {
    const { adminKubeconfig, runDir } = clusterPaths(dataDir);
    const files = new TransientVolumes(dataDir);
    if (!existsSync(runDir) || !existsSync(adminKubeconfig) || !files.hasImageVolumes()) return;
    const [{ withAdminClient }, { saveImageVolumes }] = await Promise.all([
      import('../../cluster/pki/admin-client.ts'),
      import('../../compose/run/migrate.ts'),
    ]);
    const session = { clock: realClock, deadline: realClock.now() + TIMEOUT_MS, report, nodeFiles: files };
    await withAdminClient(adminKubeconfig, (client) => saveImageVolumes({ ...session, client }), TIMEOUT_MS);
  } catch (error) {
    report(`Warning: cannot save the VOLUME data of Compose projects that Skiff 0.1.0 started: ${messageOf(error)}`);
  }
}
