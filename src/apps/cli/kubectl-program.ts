// The program with only `skiff kubectl`. Loading the other commands would take longer than kubectl does.
import { Command } from 'commander';
import { kubectlCommand } from './commands/kubectl.ts';
import { configure, runProgram } from './run-program.ts';

/** Without the flags that select a cluster, since kubectl has its own. */
function createProgram(): Command {
  const program = new Command('skiff').enablePositionalOptions().addCommand(kubectlCommand());
  configure(program);
  return program;
}

export const run = (argv: readonly string[]): Promise<void> => runProgram(createProgram, argv);
