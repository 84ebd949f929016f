// The entry point of dist/program.js.
import { runProgram } from './run-program.ts';

/** Compose's commands run many times a day, so they do not load and declare all the others first. */
export async function run(argv: readonly string[]): Promise<void> {
  const { createProgram } = await (argv[2] === 'compose' ? import('./compose-program.ts') : import('./program.ts'));
  await runProgram(createProgram, argv);
}
