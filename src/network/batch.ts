import type { Run } from '../dataplane/run.ts';
import { messageOf } from '../utils/message-of.ts';

/** Runs commands of an iproute2 program in one process: all of them, also after one has failed. */
export async function runBatch(run: Run, program: 'ip' | 'bridge' | 'tc', commands: readonly string[]): Promise<void> {
  if (commands.length === 0) return;
  await run(program, ['-force', '-batch', '-'], `${commands.join('\n')}\n`).catch((error: unknown) => {
    throw new Error(messageOf(error).replace(/\nCommand failed -:(\d+)/g, (_, line) => ` (${commands[line - 1]})`));
  });
}
