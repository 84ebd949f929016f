import { Command, InvalidArgumentError, Option } from 'commander';
import { repeatedOption } from '../../component-base/cli/values.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';
import type { ComposeFlags } from './compose-actions.ts';

type Actions = typeof import('./compose-actions.ts');

function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

const FILE_HELP = 'Compose file, or "-" for standard input; later files override earlier ones (repeatable)';

/** These may come before the subcommand, as in Docker Compose, or after it. */
const withProjectFlags = (command: Command, fileFlags = '-f, --file <file>'): Command =>
  command
    .addOption(repeatedOption(fileFlags, FILE_HELP))
    .option(
      '-p, --project-name <name>',
      'Name of the project and its namespace (default: from the file or its directory)',
    )
    .option(
      '--project-directory <dir>',
      "Base of relative paths and place of .env (default: the first file's directory)",
    )
    .addOption(repeatedOption('--env-file <file>', 'Variables for interpolation, instead of .env (repeatable)'))
    .addOption(repeatedOption('--profile <name>', 'Enable the services of a profile, or all with "*" (repeatable)'));

const withClusterFlags = (command: Command): Command =>
  command
    .option('--data-dir <dir>', 'Data directory of the cluster', defaultDataDir)
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: DATA_DIR/admin.kubeconfig)');

const strictOption = () => new Option('--strict', 'Fail on warnings, such as an unsupported key');
const timeoutOption = () =>
  new Option('--wait-timeout <seconds>', 'Longest wait for the services').argParser(wholeNumber).default(600);

function flagsOf(command: Command): ComposeFlags {
  const [outer, own] = [command.parent?.opts<Partial<ComposeFlags>>(), command.opts<ComposeFlags>()];
  const both = (key: 'file' | 'envFile' | 'profile') =>
    outer?.[key] ? [...outer[key], ...(own[key] ?? [])] : own[key];
  return { ...outer, ...own, file: both('file'), envFile: both('envFile'), profile: both('profile') };
}

function run(command: Command, action: keyof Actions): void {
  command.action(async () => (await import('./compose-actions.ts'))[action](flagsOf(command), command.args));
}

export function composeCommand(): Command {
  const compose = withProjectFlags(new Command('compose'))
    .description('Run Compose and Swarm stack files')
    .enablePositionalOptions()
    .addHelpText(
      'after',
      '\nExample:\n  skiff compose up --wait\n  skiff compose logs --follow web\n  skiff compose down',
    );
  const subcommand = (name: string) => withClusterFlags(withProjectFlags(compose.command(name)));
  run(
    subcommand('up')
      .description('Build missing images, and start or update the services in dependency order')
      .argument('[service...]', 'Only these services and their dependencies')
      .option('--build', 'Build images even if the nodes have them')
      .option(
        '--force-recreate',
        'Replace the containers of the named services, or of all, even if nothing has changed',
      )
      .option('--always-recreate-deps', "Replace the containers of the named services' dependencies")
      .option('-V, --renew-anon-volumes', 'Like --force-recreate, with new anonymous volumes; the old ones are kept')
      .option('-d, --detach', 'Run in the background, which is always the case')
      .option('--wait', 'Wait until the services are healthy')
      .addOption(timeoutOption())
      .option('--remove-orphans', 'Remove services that the files no longer have')
      .addOption(strictOption()),
    'up',
  );
  run(
    subcommand('down')
      .description('Stop and remove the services; volumes are kept')
      .option('-v, --volumes', "Also delete the enabled services' named and anonymous volumes")
      .option('--remove-orphans', 'Orphans are always removed; with --volumes, their use of a volume does not keep it')
      .addOption(timeoutOption()),
    'down',
  );
  run(
    subcommand('ps')
      .description('List the containers, their health and their ports')
      .argument('[service...]', 'Only these services')
      .addOption(new Option('-o, --output <format>', 'Output format').choices(['table', 'json']).default('table')),
    'ps',
  );
  run(
    withClusterFlags(withProjectFlags(compose.command('logs'), '--file <file>'))
      .description('Print the logs of the containers')
      .argument('[service...]', 'Only these services')
      .option('-f, --follow', 'Keep printing new lines; before a YAML file, -f means --file')
      .option('-n, --tail <lines>', 'Lines from the end of each log (default: all)', (text) =>
        text === 'all' ? undefined : wholeNumber(text),
      )
      .option('-t, --timestamps', 'Show the time of each line'),
    'logs',
  );
  run(
    withProjectFlags(compose.command('convert'))
      .description('Print the Kubernetes manifests; needs no cluster')
      .argument('[service...]', 'Only these services and their dependencies')
      .addOption(strictOption()),
    'convert',
  );
  return compose;
}
