import type { Command } from 'commander';
import { lazyAction, type ProjectFlags, subcommand, timeoutOption } from '../flags.ts';

export interface DownFlags extends ProjectFlags {
  readonly volumes?: boolean;
  readonly removeOrphans?: boolean;
  readonly waitTimeout: number;
}

export const addDown = (compose: Command): Command =>
  subcommand(compose, 'down')
    .description('Stop and remove the services; volumes are kept')
    .option('-v, --volumes', "Also delete the enabled services' named and anonymous volumes")
    .option('--remove-orphans', 'Orphans are always removed; with --volumes, their use of a volume does not keep it')
    .addOption(timeoutOption())
    .action(lazyAction(async () => (await import('../actions/down.ts')).down));
