// The entry point of dist/program.js.
import { runProgram } from './run-program.ts';

/** Compose's commands run many times a day, so they do not load and declare all the others first. */
export async function run(argv: readonly string[]): Promise<void> {
  if (argv[2] === 'kind') return (await import('./kind/program.ts')).runKind(argv.slice(3));
  const { createProgram } = await (argv[2] === 'compose' ? import('./compose-program.ts') : import('./program.ts'));
  await runProgram(createProgram, argv);
}
