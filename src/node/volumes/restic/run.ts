// Runs restic against one repository.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Duplex, type Readable, type Writable } from 'node:stream';
import type { Clock } from '../../../lib/async/clock.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { proxyEnv } from '../../../lib/net/proxy/current.ts';
import { findProgram } from '../../../lib/process/find-program.ts';
import { unprotectChild } from '../../../lib/process/oom-score.ts';
import { systemEnv } from '../../../lib/process/run.ts';
import { confinedTo } from '../transfer/confine.ts';
import { STALL_MS, watchForStall } from './stall.ts';

const MAX_OUTPUT_BYTES = 256 * 2 ** 20;
const MAX_STDERR_LENGTH = 4096;
/** restic(1): some files could not be read, but there is a snapshot. */
const INCOMPLETE = 3;
/** After SIGINT, restic removes its lock. */
const GRACE_MS = 3000;
/** restic talks HTTP/2 to this program instead of rclone, and it passes the bytes on to the parent. */
const RELAY = "rclone.program=/bin/sh -c 'cat <&3 & cat >&3; kill $!'";

export interface Repository {
  readonly password: string;
  /** restic's variables for the storage, or a function that connects a running restic to a machine that has them. */
  readonly access: Readonly<Record<string, string>> | ((restic: Duplex) => void);
}

export interface ResticOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly cwd?: string;
  /** Without it, everything is read from the repository. */
  readonly cacheDir?: string;
  /** In this directory, restic follows no symlink and sees no mount. Needs root. */
  readonly confined?: string;
  /** If it fails, restic is stopped before it sees the end of its input. */
  readonly input?: AsyncIterable<Uint8Array>;
  /** Gets restic's message if it has made a snapshot without some files. Without it, that is a failure. */
  readonly onIncomplete?: (message: string) => void;
  /** Gets each line of restic's standard error. */
  readonly onMessage?: (line: string) => void;
}

export function requireProgram(name: 'restic' | 'rclone'): string {
  const path = findProgram(name);
  if (!path) throw new Error(`${name} is not installed; on Debian and Ubuntu, run: apt-get install ${name}`);
  return path;
}

/** Ends the program with this process, so that a killed command leaves nothing at work in the repository. */
export const tiedToParent = (command: readonly string[]): string[] =>
  findProgram('setpriv') ? ['setpriv', '--pdeathsig=KILL', ...command] : [...command];

function start({ password, access }: Repository, args: readonly string[], { cwd, cacheDir, confined }: ResticOptions) {
  const isRelayed = typeof access === 'function';
  const [program = '', ...rest] = tiedToParent([
    ...(confined ? confinedTo(confined) : []),
    requireProgram('restic'),
    ...(cacheDir ? [`--cache-dir=${cacheDir}`, '--cleanup-cache'] : ['--no-cache']),
    ...(isRelayed ? ['--option', RELAY] : []),
    // restic 0.14 has no variable for it.
    ...(!isRelayed && access.RESTIC_CACERT ? [`--cacert=${access.RESTIC_CACERT}`] : []),
    ...args,
  ]);
  // A new machine has no stored CAs yet. Go reads the system's directories besides this file.
  const extraCas = process.env.NODE_EXTRA_CA_CERTS;
  const storage = isRelayed
    ? { RESTIC_REPOSITORY: 'rclone:relay' }
    : { ...proxyEnv({ SSL_CERT_FILE: extraCas, ...process.env }), ...access };
  // Progress reports would hide a stall.
  const env = {
    ...systemEnv(),
    TMPDIR: process.env.TMPDIR,
    RESTIC_PROGRESS_FPS: '0.000001',
    ...storage,
    RESTIC_PASSWORD: password,
  };
  // Its own session, so that it cannot take the terminal, and Ctrl-C reaches it only through `signal`.
  const stdio = ['pipe', 'pipe', 'pipe', isRelayed ? 'pipe' : 'ignore'] as const;
  const child = spawn(program, rest, { cwd: cwd ?? '/', env, detached: true, stdio: [...stdio] });
  unprotectChild(child.pid);
  const relay = child.stdio[3];
  if (isRelayed && relay instanceof Duplex) access(relay.on('error', () => {})); // restic reports it
  return child;
}

/** Yields restic's standard output, and then rejects if it failed. It never waits for a restic that a dead disk holds. */
export async function* streamRestic(
  repository: Repository,
  args: readonly string[],
  options: ResticOptions,
): AsyncIterable<Buffer> {
  const { clock, input } = options;
  options.signal?.throwIfAborted();
  const child = start(repository, args, options);
  const { stdin, stdout, stderr } = child;
  if (!stdin || !stdout || !stderr) throw new Error('cannot start restic');
  const failed = new AbortController();
  const signal = AbortSignal.any([failed.signal, ...(options.signal ? [options.signal] : [])]);
  const messages = tailOf(stderr);
  if (options.onMessage) createInterface(stderr).on('line', options.onMessage);
  const ended = Promise.all([once(child, 'exit'), once(stderr, 'close')]);
  ended.catch((error: unknown) => failed.abort(error));
  let isWaitingForUs = false;
  const stall = watchForStall(child.pid, clock, {
    isExcused: () => isWaitingForUs,
    onStall: () =>
      failed.abort(new Error(`the backup target or a disk has not answered for ${STALL_MS / 1000} s${messages(': ')}`)),
  });
  /** Returns whether restic took all of it. If not, restic has exited, and its own message is the better one. */
  async function feed(to: Writable): Promise<boolean> {
    isWaitingForUs = input !== undefined;
    for await (const chunk of input ?? []) {
      isWaitingForUs = false;
      if (signal.aborted || (await new Promise<unknown>((resolve) => to.write(chunk, resolve)))) return false;
      isWaitingForUs = true;
    }
    isWaitingForUs = false;
    to.end();
    return true;
  }
  const fed = feed(stdin.on('error', () => {})).catch((error: unknown) => failed.abort(error));
  const chunks = stdout[Symbol.asyncIterator]();
  try {
    for (;;) {
      const step = await untilAborted(chunks.next(), signal);
      if (step.done) break;
      if (!input) isWaitingForUs = true;
      yield step.value;
      if (!input) isWaitingForUs = false;
    }
    await untilAborted(ended, signal);
    const message = `restic: ${messages('') || `ended by ${child.signalCode ?? child.exitCode}`}`;
    if (child.exitCode === INCOMPLETE && options.onIncomplete) options.onIncomplete(message);
    else if (child.exitCode !== 0) throw new Error(message);
    if (!(await untilAborted(fed, signal))) throw new Error('restic did not read all of its input');
  } finally {
    stall.stop();
    if (child.exitCode === null && child.signalCode === null) {
      child.kill('SIGINT');
      const timer = clock.after(GRACE_MS, () => {
        child.kill('SIGKILL');
        for (const stream of child.stdio) stream?.destroy();
        child.unref();
      });
      child.once('exit', () => timer.stop());
    }
    failed.abort();
    stdout.destroy();
  }
}

export async function runRestic(repository: Repository, args: readonly string[], options: ResticOptions) {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of streamRestic(repository, args, options)) {
    size += chunk.length;
    if (size > MAX_OUTPUT_BYTES) throw new Error(`restic ${args[0]} printed more than ${MAX_OUTPUT_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Returns a function that gives the last distinct lines, after `prefix` if there are any. */
export function tailOf(stream: Readable): (prefix: string) => string {
  let tail = '';
  stream.setEncoding('utf8').on('data', (text: string) => {
    tail = (tail + text).slice(-MAX_STDERR_LENGTH);
  });
  return (prefix) => {
    // Go's stack traces say nothing to a user.
    const lines = tail
      .split('\n')
      .filter((line) => line.trim() && !/^(\t|github\.com\/|main\.|runtime\.|golang\.)/.test(line));
    const text = [...new Set(lines.map((line) => line.replace(/^Fatal: /, '').trim()))].slice(-3).join('; ');
    return text && prefix + text.replace(/\p{Cc}/gu, ' ').slice(-600);
  };
}
