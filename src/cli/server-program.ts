// The entry point of dist/server.js, which leaves out the code of all other commands.
import { serverCommand } from './commands/server.ts';
import { programWith, runProgram } from './run-program.ts';

export const run = (argv: readonly string[]): Promise<void> => runProgram(() => programWith(serverCommand()), argv);
