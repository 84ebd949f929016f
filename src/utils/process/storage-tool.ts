import { execFile } from 'node:child_process';
import { searchPath } from './find-program.ts';

const TIMEOUT_MS = 120_000;

export class StorageToolError extends Error {
  /** Undefined if the program did not start or was killed. */
  readonly code: number | undefined;
  readonly timedOut: boolean;

  constructor(message: string, code: number | undefined, timedOut: boolean) {
    super(message);
    this.code = code;
    this.timedOut = timedOut;
  }
}

/** Runs mount, mkfs or the like and returns its output. Only SIGKILL ends a program that waits for a file server. */
export function runStorageTool(
  program: string,
  args: readonly string[],
  { timeout = TIMEOUT_MS, signal }: { readonly timeout?: number; readonly signal?: AbortSignal } = {},
): Promise<string> {
  const env = { ...process.env, PATH: searchPath(), LC_ALL: 'C' };
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { timeout, env, killSignal: 'SIGKILL' }, (error, stdout, stderr) => {
      signal?.removeEventListener('abort', kill);
      if (!error) return resolve(stdout);
      const timedOut = error.killed === true && !signal?.aborted;
      const why = error.code === 'ENOENT' ? 'it is not installed' : timedOut ? 'timed out' : stderr.trim();
      const code = typeof error.code === 'number' ? error.code : undefined;
      reject(new StorageToolError(`${program} ${args.join(' ')} failed: ${why || error.message}`, code, timedOut));
    });
    // execFile's own `signal` option reports the abort before the process has exited.
    const kill = () => child.kill('SIGKILL');
    signal?.addEventListener('abort', kill);
  });
}
