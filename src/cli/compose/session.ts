import { loadKubeconfig } from '../../client/http/kubeconfig.ts';
import type { Session } from '../../compose/run/inventory.ts';
import { readMountInfo } from '../../compose/run/mount-info.ts';
import { TransientVolumes } from '../../host/teardown/transient-volumes.ts';
import { realClock } from '../../utils/async/clock.ts';
import { requireAdminKubeconfig } from '../commands/admin-kubeconfig.ts';
import type { ProjectFlags } from './flags.ts';

/** The longest delay of a timer. Builds and followed logs have no time limit. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

export const kubeconfigOf = async (flags: ProjectFlags) => flags.kubeconfig ?? requireAdminKubeconfig(flags.dataDir);

export async function connected<T>(
  flags: ProjectFlags,
  project: string,
  work: (session: Omit<Session, 'deadline'>) => Promise<T>,
): Promise<T> {
  const { withAdminClient } = await import('../../pki/admin-client.ts');
  const kubeconfig = await kubeconfigOf(flags);
  return withAdminClient(
    kubeconfig,
    (client) =>
      work({
        client,
        project,
        clock: realClock,
        report: console.error,
        nodeFiles: new TransientVolumes(flags.dataDir),
        readMountInfo: (pod, container) => readMountInfo(loadKubeconfig(kubeconfig), pod, container),
      }),
    NO_TIMEOUT_MS,
  );
}
