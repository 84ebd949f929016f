import { Command, CommanderError, Help } from 'commander';
import { messageOf } from '../utils/message-of.ts';
import { addonCommand } from './commands/addon.ts';
import { agentCommand } from './commands/agent.ts';
import { backupCommand, restoreCommand } from './commands/backup.ts';
import { certsCommand } from './commands/certs.ts';
import { addCompletionCommands } from './commands/completion.ts';
import { envtestCommand } from './commands/envtest.ts';
import { explainCommand } from './commands/explain.ts';
import { imageCommand } from './commands/image.ts';
import { kubeconfigCommand } from './commands/kubeconfig.ts';
import { downCommand, resetCommand, statusCommand, upCommand } from './commands/lifecycle.ts';
import { listCommand } from './commands/list.ts';
import { logsCommand } from './commands/logs.ts';
import { nodeCommand } from './commands/node.ts';
import { schedulerCommand } from './commands/scheduler.ts';
import { serverCommand } from './commands/server.ts';
import { serviceCommand } from './commands/service.ts';
import { simulateCommand } from './commands/simulate.ts';
import { tokenCommand } from './commands/token.ts';
import { versionCommand, versionLine } from './commands/version.ts';
import { addClusterNameFlags } from './flags/cluster-name.ts';
import { UsageError } from './flags/usage-error.ts';

export function createProgram(): Command {
  const program = new Command('skiff')
    .description('A Kubernetes cluster in one program.')
    .version(versionLine, '-V, --version', 'Print the version')
    // Options after a command's name belong to that command.
    .enablePositionalOptions()
    .addHelpText(
      'after',
      `
First steps:
  skiff up                                  start a cluster on this machine
  kubectl get nodes                         use it through the kubectl context "skiff"
  kubectl create deployment web --image=IMAGE
  skiff image load FILE                     load an image archive, without a registry
  skiff up --name b --nodes 3               start a second cluster, with three nodes
  skiff down                                stop it; data is kept for the next "skiff up"`,
    );
  for (const command of [
    upCommand(),
    downCommand(),
    resetCommand(),
    statusCommand(),
    listCommand(),
    logsCommand(),
    nodeCommand(),
    serviceCommand(),
    backupCommand(),
    restoreCommand(),
    serverCommand(),
    agentCommand(),
    schedulerCommand(),
    simulateCommand(),
    imageCommand(),
    addonCommand(),
    kubeconfigCommand(),
    certsCommand(),
    tokenCommand(),
    explainCommand(),
    envtestCommand(),
    versionCommand(),
  ]) {
    program.addCommand(command);
  }
  addClusterNameFlags(program);
  addCompletionCommands(program);
  configure(program);
  return program;
}

/** Commander does not pass these settings on to added commands. Without the override, it would exit with 1. */
function configure(command: Command): void {
  const help = new Help();
  command.configureHelp({
    // A boolean flag's preset is an implementation detail, and an empty default says nothing.
    optionDescription: (option) =>
      help.optionDescription(option).replace(/, preset: "true"| \((preset: "true"|default: (""|\[\]|false))\)/g, ''),
  });
  if (
    command
      .createHelp()
      .visibleOptions(command)
      .some(({ long }) => long === '--help')
  ) {
    command.helpOption('-h, --help', 'Show help');
  }
  if (command.commands.length > 0) command.helpCommand('help [command]', 'Show help for a command');
  command.exitOverride().configureOutput({
    outputError: (text, write) => write(`${text.trim().replaceAll('\n', ' ')} (see --help)\n`),
  });
  command.commands.forEach(configure);
}

/** Exit codes: 0 done, 1 failed, 2 usage error, 78 permanent configuration error (EX_CONFIG of sysexits.h). */
export async function run(argv: readonly string[]): Promise<void> {
  // A closed pipe (`skiff up | head -1`) must not interrupt the command.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return;
    console.error(`skiff: cannot write to standard output: ${error.message}`);
    process.exit(1);
  });
  // The clock's timers do not keep a process alive, and a command that ended in one of them would exit with 0.
  const keepAlive = setInterval(() => {}, 2 ** 30);
  try {
    await createProgram().parseAsync([...argv]);
  } catch (error) {
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? 0 : 2;
      return;
    }
    const message = messageOf(error);
    console.error(`skiff: ${message}`);
    if (process.env.SKIFF_DEBUG && error instanceof Error) console.error(error.stack);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  } finally {
    clearInterval(keepAlive);
  }
}
