// The program with only `skiff agent`.
import { agentCommand } from './commands/agent.ts';
import { programWith } from './program-with.ts';
import { runProgram } from './run-program.ts';

export const run = (argv: readonly string[]): Promise<void> => runProgram(() => programWith(agentCommand()), argv);
