import { spawn } from 'node:child_process';
import { searchPath } from '../utils/find-program.ts';

/** A system program failed or is missing. `message` has its name and the start of its standard error. */
export class CommandError extends Error {
  /** Exit code; undefined when the program could not be started or was killed. */
  readonly code: number | undefined;
  readonly missing: boolean;

  constructor(message: string, code: number | undefined, missing = false) {
    super(message);
    this.name = 'CommandError';
    this.code = code;
    this.missing = missing;
  }
}

/** Runs a system program; resolves with its standard output (up to 64 MiB), rejects with CommandError. */
export type Run = (command: string, args: readonly string[], input?: string) => Promise<string>;

const OUTPUT_LIMIT = 64 << 20;
const STDERR_LIMIT = 4096;
const TIME_LIMIT_MS = 60_000;

/** The environment for system programs: a PATH with the sbin directories, and untranslated messages. */
export const systemEnv = (): NodeJS.ProcessEnv => ({ PATH: searchPath(), LC_ALL: 'C' });

export const run: Run = (command, args, input) =>
  new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['pipe', 'pipe', 'pipe'],
      timeout: TIME_LIMIT_MS,
      env: systemEnv(),
    });
    const output: Buffer[] = [];
    let size = 0;
    let stderr = '';
    child.stdout.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > OUTPUT_LIMIT) child.kill('SIGKILL');
      else output.push(chunk);
    });
    child.stderr.on('data', (chunk: Buffer) => {
      if (stderr.length < STDERR_LIMIT) stderr += chunk.toString().slice(0, STDERR_LIMIT);
    });
    child.on('error', (error: NodeJS.ErrnoException) => {
      const missing = error.code === 'ENOENT';
      reject(
        new CommandError(missing ? `${command} is not installed` : `${command}: ${error.message}`, undefined, missing),
      );
    });
    child.on('close', (code, signal) => {
      if (code === 0) resolve(Buffer.concat(output).toString());
      else reject(new CommandError(`${command}: ${stderr.trim() || signal || `exit code ${code}`}`, code ?? undefined));
    });
    // A program that exits without reading its input reports the cause itself.
    child.stdin.on('error', () => {});
    child.stdin.end(input ?? '');
  });
