import type { Command } from 'commander';
import { composeCommand } from './compose/command.ts';
import { addDriverRouting } from './driver/routing.ts';
import { programWith } from './program-with.ts';

/** The program with only `skiff compose`. */
export function createProgram(): Command {
  const program = programWith(composeCommand());
  addDriverRouting(program);
  return program;
}
