import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { defaultDataDir } from '../../data-dir/paths.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';

export function kubeconfigCommand(): Command {
  return new Command('kubeconfig')
    .description('Print the kubeconfig of the cluster administrator')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async (options: { dataDir: string }) => {
      process.stdout.write(readFileSync(await requireAdminKubeconfig(options.dataDir), 'utf8'));
    });
}
