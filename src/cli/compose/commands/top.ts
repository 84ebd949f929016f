import type { Command } from 'commander';
import { lazyAction, subcommand } from '../flags.ts';

export const addTop = (compose: Command): Command =>
  subcommand(compose, 'top')
    .description('List the processes of the containers')
    .argument('[service...]', 'Only these services')
    .action(lazyAction(async () => (await import('../actions/top.ts')).top));
