import { Command } from 'commander';
import { addUpFlags, readUpFlags } from '../flags/up.ts';
import { consoleProgress } from '../progress.ts';
import { dataDirOption } from './lifecycle.ts';

export function serviceCommand(): Command {
  const service = new Command('service').description('Start the cluster or node at boot, with systemd');
  const install = addUpFlags(service.command('install'));
  install.description('Install, enable and start systemd units for what the data directory holds').action(async () => {
    const { installService } = await import('../../cluster/host/service.ts');
    await installService({ ...readUpFlags(install), progress: consoleProgress() });
  });
  service
    .command('uninstall')
    .description('Remove the systemd units; a running cluster keeps running')
    .option(...dataDirOption)
    .action(async ({ dataDir }: { dataDir: string }) => {
      const { uninstallService } = await import('../../cluster/host/service.ts');
      await uninstallService({ dataDir, progress: consoleProgress() });
    });
  return service;
}
