import type { Command } from 'commander';
import { lazyAction, type ProjectFlags, subcommand, wholeNumber } from '../flags.ts';

export interface LogsFlags extends ProjectFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  readonly timestamps?: boolean;
}

export const addLogs = (compose: Command): Command =>
  subcommand(compose, 'logs', '--file <file>')
    .description('Print the logs of the containers')
    .argument('[service...]', 'Only these services')
    .option('-f, --follow', 'Keep printing new lines; before a YAML file, -f means --file')
    .option('-n, --tail <lines>', 'Lines from the end of each log (default: all)', (text) =>
      text === 'all' ? undefined : wholeNumber(text),
    )
    .option('-t, --timestamps', 'Show the time of each line')
    .action(lazyAction(async () => (await import('../actions/logs.ts')).logs));
