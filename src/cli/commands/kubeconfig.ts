import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { clusterPaths, defaultDataDir } from '../../cluster/data-dir/paths.ts';

export function kubeconfigCommand(): Command {
  return new Command('kubeconfig')
    .description('Print the kubeconfig of the cluster administrator')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async (options: { dataDir: string }) => {
      const paths = clusterPaths(options.dataDir);
      const file = paths.adminKubeconfig;
      try {
        process.stdout.write(readFileSync(file, 'utf8'));
      } catch (error) {
        const code = (error as NodeJS.ErrnoException).code;
        if (code === 'ENOENT') {
          const { refuseToOverlookSystemCluster } = await import('../../cluster/supervisor/installation.ts');
          refuseToOverlookSystemCluster(paths);
          throw new Error(`There is no cluster in ${options.dataDir} yet: start one with "skiff up".`);
        }
        if (code === 'EACCES') throw new Error(`Permission denied reading ${file}: try again with sudo.`);
        throw error;
      }
    });
}
