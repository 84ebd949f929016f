import { Command } from 'commander';
import { addClusterSelection } from './flags/cluster.ts';
import { configure } from './run-program.ts';

/** A program with only some of skiff's commands. */
export function programWith(...commands: Command[]): Command {
  const program = new Command('skiff').enablePositionalOptions();
  for (const command of commands) program.addCommand(command);
  addClusterSelection(program);
  configure(program);
  return program;
}
