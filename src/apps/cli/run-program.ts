import { type Command, CommanderError, Help } from 'commander';
import { Handled, namingFlag, UsageError } from '../../kube/component-base/cli/usage-error.ts';
import { printError } from '../../lib/errors/print-error.ts';
import { showRequestedHelp, usageMessage } from './conventions.ts';

/** Commander does not pass these settings on to added commands. Without the override, it would exit with 1. */
export function configure(command: Command): void {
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
    outputError: (text, write) => write(`${usageMessage(command, text)}\n`),
  });
  for (const option of command.options) {
    const { parseArg } = option;
    if (parseArg)
      option.parseArg = (text, previous) => namingFlag(`--${option.name()}`, () => parseArg(text, previous));
  }
  command.commands.forEach(configure);
}

/** Exit codes: 0 done, 1 failed, 2 usage error, 78 permanent configuration error (EX_CONFIG of sysexits.h). */
export async function runProgram(
  createProgram: () => Command,
  argv: readonly string[],
  rewrite = (given: readonly string[]) => given,
): Promise<void> {
  // A closed pipe (`skiff up | head -1`) must not interrupt the command.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') return;
    console.error(`skiff: cannot write to standard output: ${error.message}`);
    process.exit(1);
  });
  // The clock's timers do not keep a process alive, and a command that ended in one of them would exit with 0.
  const keepAlive = setInterval(() => {}, 2 ** 30);
  try {
    const program = createProgram();
    showRequestedHelp(program, argv.slice(2));
    await program.parseAsync([...rewrite(argv)]);
  } catch (error) {
    if (error instanceof Handled) {
      process.exitCode = error.exitCode;
      return;
    }
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? 0 : 2;
      return;
    }
    printError(error);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  } finally {
    clearInterval(keepAlive);
  }
}
