import { accessSync, constants } from 'node:fs';
import type { Client } from '../../client/client.ts';
import type { ClusterFlags } from '../../component-base/addon-cli.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { isErrno } from '../../utils/errors/errno.ts';

/** The path of a data directory's admin.kubeconfig. Throws with the remedy if there is no cluster, or no permission. */
export async function requireAdminKubeconfig(dataDir: string): Promise<string> {
  const paths = clusterPaths(dataDir);
  const file = paths.adminKubeconfig;
  try {
    accessSync(file, constants.R_OK);
    return file;
  } catch (error) {
    if (isErrno(error, 'EACCES')) throw new Error(`Permission denied reading ${file}: try again with sudo.`);
    if (!isErrno(error, 'ENOENT', 'ENOTDIR')) throw error;
    const { requireNoSystemCluster } = await import('../../supervisor/installation.ts');
    requireNoSystemCluster(paths);
    throw new Error(`There is no cluster in ${dataDir} yet: start one with "skiff up".`);
  }
}

/** Runs `work` with a short-lived client for the cluster that the flags name. */
export async function withCluster<T>(
  { dataDir, kubeconfig }: ClusterFlags,
  work: (client: Client) => Promise<T>,
  timeoutMs: number,
): Promise<T> {
  const { withAdminClient } = await import('../../pki/admin-client.ts');
  return withAdminClient(kubeconfig ?? clusterPaths(dataDir).adminKubeconfig, work, timeoutMs);
}
