import type { Command } from 'commander';
import type { CommandHost } from '../../../component-base/addon-cli.ts';
import { namespaceOption, outputOption, repeatedOption } from '../../../component-base/cli/values.ts';

export function defineGrid(grid: Command, host: CommandHost): void {
  const withBatchFlags = (command: Command): Command =>
    host.addClusterFlags(command).addOption(namespaceOption('Namespace of the batch'));

  grid.description("Run batches on volunteers' machines and on idle nodes");
  host
    .addClusterFlags(grid.command('invite'))
    .description("Create a volunteer's account, and print how to attach a BOINC client")
    .argument('<account>', 'Name of the account')
    .option('--renew', 'Replace the credentials of an existing or revoked account')
    .option('--ca-file <file>', "Write the grid's CA certificate to this file instead of printing it")
    .addOption(outputOption())
    .action(async (name, flags) => (await import('./accounts.ts')).invite(host, name, flags));
  host
    .addClusterFlags(grid.command('revoke'))
    .description('Lock an account out, and discard its unconfirmed results')
    .argument('<account>', 'Name of the account')
    .action(async (name, flags) => (await import('./accounts.ts')).revoke(host, name, flags));
  withBatchFlags(grid.command('submit'))
    .description('Run a program once for each file in a folder: the file is its stdin, and its stdout the result')
    .usage('[options] <batch> [-- args...]')
    .argument('<batch>', 'Name of the batch')
    .argument('[args...]', 'Arguments of the program')
    .addOption(
      repeatedOption(
        '--program <[platform=]file>',
        'Script or executable, one for each platform (repeatable)',
      ).makeOptionMandatory(),
    )
    .requiredOption('--inputs <dir>', 'Folder of input files')
    .addOption(repeatedOption('--file <file>', 'File that every task gets in its working directory (repeatable)'))
    .option('--quorum <n>', 'Number of accounts that must return the same output (default: 2)')
    .option('--relative-tolerance <x>', 'Numbers in outputs agree if they differ by this share (default: exact)')
    .option('--absolute-tolerance <x>', 'Numbers in outputs agree if they differ by this much (default: exact)')
    .option('--deadline <duration>', 'Time after which an unfinished task is reissued (default: 24h)')
    .option('--estimate <duration>', 'Typical run time of a task (default: 1m, or a quarter of the deadline)')
    .option('--cpus <n>', 'CPUs that a task uses (default: 1)')
    .option('--memory <quantity>', 'Memory that a task needs (default: 128Mi)')
    .option('--disk <quantity>', 'Scratch space that a task needs (default: 100Mi)')
    .option('--max-output <quantity>', 'Size limit of one output (default: 1Mi)')
    .option('--max-failures <n>', 'Errors, timeouts and disagreements after which an input fails (default: 5)')
    .option('--pods <n>', 'Number of low-priority pods that also work on the batch (default: 0)')
    .option('--image <image>', 'Image of those pods; it needs sh, curl and what the program needs')
    .action(async (name, args, flags) => (await import('./submit.ts')).submit(host, name, args, flags));
  withBatchFlags(grid.command('status'))
    .description('Show the batches and accounts, or one batch in detail')
    .argument('[batch]', 'Name of the batch')
    .option('-A, --all-namespaces', 'List the batches of all namespaces')
    .addOption(outputOption())
    .action(async (name, flags) => (await import('./status.ts')).status(host, name, flags));
  withBatchFlags(grid.command('results'))
    .description("Download a batch's validated results; fails if any is missing")
    .argument('<batch>', 'Name of the batch')
    .argument('<dir>', 'Folder for the results, which get the names of their inputs')
    .option('--wait', 'Show the progress until the batch has ended')
    .option('--overwrite', 'Replace files that have other contents')
    .action(async (name, dir, flags) => (await import('./batches.ts')).results(host, name, dir, flags));
  withBatchFlags(grid.command('cancel'))
    .description('Stop a batch; its validated results are kept')
    .argument('<batch>', 'Name of the batch')
    .action(async (name, flags) => (await import('./batches.ts')).cancel(host, name, flags));
}
