import type { Command } from 'commander';
import type { Client } from '../../client/client.ts';
import { clusterPaths, defaultDataDir } from '../../data-dir/paths.ts';

export interface HubFlags {
  readonly dataDir: string;
  readonly hubKubeconfig?: string;
}

const TIMEOUT_MS = 180_000;

export const withHubFlags = (command: Command): Command =>
  command
    .option('--data-dir <dir>', 'Data directory of the hub', defaultDataDir)
    .option('--hub-kubeconfig <file>', "Kubeconfig of the hub, instead of the data directory's admin.kubeconfig");

export async function onHub<T>({ dataDir, hubKubeconfig }: HubFlags, work: (hub: Client) => Promise<T>): Promise<T> {
  const { withAdminClient } = await import('../../pki/admin-client.ts');
  return withAdminClient(hubKubeconfig ?? clusterPaths(dataDir).adminKubeconfig, work, TIMEOUT_MS);
}
