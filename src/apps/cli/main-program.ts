import { runProgram } from './run-program.ts';

/** The commands that run longest or most often do not load and declare all the others first. */
export async function run(argv: readonly string[]): Promise<void> {
  switch (argv[2]) {
    case 'server':
    case 'envtest':
    case 'test':
    case 'plan':
      return (await import('./server-program.ts')).run(argv);
    case 'agent':
      return (await import('./agent-program.ts')).run(argv);
    case 'kubectl':
      return (await import('./kubectl-program.ts')).run(argv);
    case 'kind':
      return (await import('./kind/program.ts')).runKind(argv.slice(3));
    case 'compose':
      return runProgram((await import('./compose-program.ts')).createProgram, argv);
    default:
      return runProgram((await import('./program.ts')).createProgram, argv);
  }
}
