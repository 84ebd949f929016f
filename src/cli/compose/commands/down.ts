import type { Command } from 'commander';
import { graceOption, type ProjectFlags, refusing, subcommand, timeoutOption } from './flags.ts';

export interface DownFlags extends ProjectFlags {
  readonly volumes?: boolean;
  readonly removeOrphans?: boolean;
  readonly timeout?: number;
  readonly waitTimeout: number;
}

export const addDown = (compose: Command): Command =>
  refusing(subcommand(compose, 'down'), { '--rmi <type>': 'remove images with "skiff image rm"' })
    .description('Stop and remove the services; volumes are kept')
    .argument('[service...]', 'Only these services and those that depend on them')
    .option('-v, --volumes', "Also delete the enabled services' named and anonymous volumes")
    .option('--remove-orphans', 'Orphans are always removed; with --volumes, their use of a volume does not keep it')
    .addOption(graceOption())
    .addOption(timeoutOption());
