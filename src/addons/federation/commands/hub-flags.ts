import type { Command } from 'commander';
import type { Client } from '../../../client/client.ts';
import type { CommandHost } from '../../../component-base/addon-cli.ts';

export interface HubFlags {
  readonly dataDir: string;
  readonly hubKubeconfig?: string;
}

const TIMEOUT_MS = 180_000;

export const withHubFlags = (host: CommandHost, command: Command): Command =>
  command
    .option('--data-dir <dir>', 'Data directory of the hub', host.defaultDataDir)
    .option('--hub-kubeconfig <file>', "Kubeconfig of the hub, instead of the data directory's admin.kubeconfig");

export const onHub = <T>(
  host: CommandHost,
  { dataDir, hubKubeconfig }: HubFlags,
  work: (hub: Client) => Promise<T>,
): Promise<T> => host.withClient({ dataDir, kubeconfig: hubKubeconfig }, work, TIMEOUT_MS);
