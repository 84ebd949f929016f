import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { isErrno } from '../errors/errno.ts';
import { findProgram } from './find-program.ts';

/** Fixed texts; the command arrives as arguments. Both exit with its status, or 128 plus the signal that killed it. */
const SCRIPTS = {
  stdin: 'cat 2>/dev/null | "$@"',
  all: `exec 3>&1
    exit "$({ { { cat 2>/dev/null | "$@" 2>&4 3>&- 4>&- 5>&-; echo $? >&5; } | cat >&3; } 4>&1 | cat >&2; } 5>&1)"`,
} as const;

export interface PipedProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Sends SIGKILL to the program and its helpers. */
  kill(): void;
}

/**
 * Starts a program with real pipes as standard input, or as all three streams. Node's "pipe" is a socket, which Linux cannot
 * open as /dev/stdin or /dev/stderr, and which nft 0.9.8 and 1.0.9 refuse. Unlike a file, a pipe needs no free space.
 */
export function spawnPiped(
  program: string,
  args: readonly string[],
  { streams, env }: { readonly streams: keyof typeof SCRIPTS; readonly env: NodeJS.ProcessEnv },
): PipedProcess {
  // Without the shell, a missing program is reported as ENOENT, and variables that are not shell names are passed on.
  const direct = !findProgram(program) || Object.keys(env).some((name) => !/^[A-Za-z_]\w*$/.test(name));
  if (direct) return spawnDirect(program, args, env);
  const child = spawn('/bin/sh', ['-c', SCRIPTS[streams], 'sh', program, ...args], { env, detached: true });
  const kill = () => {
    // Once the shell has been reaped, its process group ID may be reused.
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    try {
      process.kill(-child.pid, 'SIGKILL');
    } catch (error) {
      if (!isErrno(error, 'ESRCH')) throw error;
    }
  };
  return { child, kill };
}

/** For a program that gets no input and writes to the descriptors that it was given. */
export function spawnDirect(program: string, args: readonly string[], env: NodeJS.ProcessEnv): PipedProcess {
  const child = spawn(program, args, { env });
  return { child, kill: () => void child.kill('SIGKILL') };
}
