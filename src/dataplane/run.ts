import { isErrno } from '../utils/errors/errno.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import { collectOutput } from '../utils/process/collect-output.ts';
import { searchPath } from '../utils/process/find-program.ts';
import { spawnDirect, spawnPiped } from '../utils/process/spawn-piped.ts';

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

const LIMITS = { timeoutMs: 60_000, maxOutputBytes: 64 << 20 };

/** The environment for system programs: a PATH with the sbin directories, and untranslated messages. */
export const systemEnv = (): NodeJS.ProcessEnv => ({ PATH: searchPath(), LC_ALL: 'C' });

export const run: Run = async (command, args, input) => {
  const env = systemEnv();
  const started =
    input === undefined ? spawnDirect(command, args, env) : spawnPiped(command, args, { streams: 'stdin', env });
  const { stdout, stderr, code, signal, stopped } = await collectOutput(started, input ?? '', LIMITS).catch(
    (error: unknown) => {
      const missing = isErrno(error, 'ENOENT');
      const message = missing ? `${command} is not installed` : `${command}: ${messageOf(error)}`;
      throw new CommandError(message, undefined, missing);
    },
  );
  if (code === 0) return stdout;
  throw new CommandError(`${command}: ${stderr || stopped || signal || `exit code ${code}`}`, code);
};
