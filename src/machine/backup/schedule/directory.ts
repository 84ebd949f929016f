// The directory of scheduled backups. Only a child process touches it: a call on a hung disk cannot be cancelled, and
// would keep one of the server's four I/O threads, and the server from exiting.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createInterface } from 'node:readline';
import { PassThrough, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Clock } from '../../../lib/async/clock.ts';
import { within } from '../../../lib/async/hedge.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { entryFile } from '../../../lib/process/entry-file.ts';
import { unprotectChild } from '../../../lib/process/oom-score.ts';

/** Writes a backup to `output`, and leaves that open. */
export type Produce = (output: Writable, signal: AbortSignal) => Promise<unknown>;

export interface Listing {
  readonly names: readonly string[];
  /** The directory had to be created. */
  readonly wasMissing: boolean;
}

export interface BackupDirectory {
  readonly path: string;
  list(prefix: string): Promise<Listing>;
  /** The file gets its name once it is synced and has been read back. */
  write(name: string, produce: Produce): Promise<void>;
  remove(names: readonly string[]): Promise<void>;
}

export interface DirectoryOptions {
  readonly clock: Clock;
  /** Ends the job in progress. */
  readonly signal?: AbortSignal;
  /** A job fails after this long without progress. */
  readonly patienceMs?: number;
  /** Awaited before each child is started. */
  readonly untilForkable?: () => Promise<void>;
}

/** Long enough for a sleeping disk to spin up. */
const PATIENCE_MS = 60_000;
/** For the child of a cancelled job to remove its unfinished file. */
const CLEAN_UP_MS = 1000;
const NAMES_PER_JOB = 100;

/** Runs one job at a time. */
export class ChildDirectory implements BackupDirectory {
  readonly path: string;
  readonly #options: DirectoryOptions;
  /** The child that has not exited yet. One that waits for the disk may not even die of SIGKILL. */
  #pid: number | undefined;

  constructor(path: string, options: DirectoryOptions) {
    this.path = path;
    this.#options = options;
  }

  /** Rejects unless a file can be created there. Leaves nothing behind. */
  async probe(): Promise<void> {
    await this.#run('probe', []);
  }

  async list(prefix: string): Promise<Listing> {
    const lines = await this.#run('list', [prefix]);
    return {
      names: lines.flatMap((line) => /^file (.*)/.exec(line)?.[1] ?? []),
      wasMissing: lines.includes('created'),
    };
  }

  async write(name: string, produce: Produce): Promise<void> {
    await this.#run('write', [name], async (input, signal) => {
      const output = new PassThrough();
      const sending = pipeline(output, withDigest, input, { signal });
      await Promise.all([sending, produce(output, signal).then(() => output.end())]);
    });
  }

  async remove(names: readonly string[]): Promise<void> {
    for (let at = 0; at < names.length; at += NAMES_PER_JOB)
      await this.#run('remove', names.slice(at, at + NAMES_PER_JOB));
  }

  /** Returns the child's lines. */
  async #run(job: string, args: readonly string[], feed?: Produce): Promise<string[]> {
    const { clock, signal: stopped, patienceMs = PATIENCE_MS } = this.#options;
    await this.#options.untilForkable?.();
    stopped?.throwIfAborted();
    if (this.#pid !== undefined) throw new Error(`the disk still does not answer process ${this.#pid}`);
    const child = spawn(process.execPath, [entryFile('directory-child', import.meta.url), job, this.path, ...args], {
      stdio: ['pipe', 'pipe', 'ignore'],
      windowsHide: true,
    });
    this.#pid = child.pid;
    unprotectChild(child.pid);
    const closed = new Promise<unknown>((resolve) => {
      child.once('error', resolve).once('close', (code, signal) => {
        this.#pid = undefined;
        resolve(code ?? signal);
      });
    });
    const cancel = new AbortController();
    const signal = stopped ? AbortSignal.any([stopped, cancel.signal]) : cancel.signal;
    const expect = () =>
      clock.after(patienceMs, () => cancel.abort(new Error(`there was no progress for ${patienceMs / 1000} s`)));
    let deadline = expect();
    const lines: string[] = [];
    const reader = createInterface({ input: child.stdout }).on('line', (line) => {
      deadline.stop();
      deadline = expect();
      if (line !== '') lines.push(line);
    });
    child.stdin.on('error', () => {}); // it has exited, and says why
    const feeding = feed?.(child.stdin, signal) ?? Promise.resolve();
    const complaint = () => lines.flatMap((line) => /^error (.*)/.exec(line)?.[1] ?? []).at(0);
    try {
      const [, status] = await untilAborted(Promise.all([feeding, closed]), signal);
      if (status !== 0) throw new Error(complaint() ?? `the process that uses the directory ended with ${status}`);
      return lines;
    } catch (error) {
      // The child stops reading when it fails, so a broken pipe is not the cause.
      const isBrokenPipe = isErrno(error, 'EPIPE', 'ECONNRESET', 'ERR_STREAM_PREMATURE_CLOSE');
      const cause = signal.aborted ? signal.reason : error;
      cancel.abort();
      child.stdin.destroy();
      await within(clock, CLEAN_UP_MS, closed);
      child.kill('SIGKILL');
      const why = isBrokenPipe ? complaint() : undefined;
      throw why ? new Error(why) : cause;
    } finally {
      deadline.stop();
      reader.close();
      child.stdout.destroy();
      child.unref();
    }
  }
}

async function* withDigest(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}
