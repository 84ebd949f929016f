import { type Command, Option } from 'commander';
import { lazyAction, type ProjectFlags, subcommand } from '../flags.ts';

export interface PsFlags extends ProjectFlags {
  readonly output?: string;
}

export const addPs = (compose: Command): Command =>
  subcommand(compose, 'ps')
    .description('List the containers, their health and their ports')
    .argument('[service...]', 'Only these services')
    .addOption(new Option('-o, --output <format>', 'Output format').choices(['table', 'json']).default('table'))
    .action(lazyAction(async () => (await import('../actions/ps.ts')).ps));
