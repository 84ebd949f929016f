import { type FileHandle, open } from 'node:fs/promises';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import { LogFollower, type LogSource } from './log-follower.ts';

export interface LogOptions {
  readonly follow: boolean;
  /** Prefix each line with its timestamp. */
  readonly timestamps: boolean;
  /** Start with this many of the last lines. */
  readonly tailLines: number | undefined;
  /** Only lines from this moment on: RFC 3339 with nanoseconds, as `logTime` makes it. */
  readonly since: string | undefined;
  readonly limitBytes: number | undefined;
  readonly stream: 'stdout' | 'stderr' | undefined;
}

const CHUNK = 64 * 1024;
/** The runtime breaks lines at 16 KiB. */
const MAX_LINE_BYTES = 1024 * 1024;

/** Opens a log for `readLog`, which closes it. Rejects with the kubelet's message. */
export function openLog(path: string): Promise<FileHandle> {
  return open(path).catch((error: NodeJS.ErrnoException) => {
    const why = error.code === 'ENOENT' ? `lstat ${path}: no such file or directory` : error.message;
    throw new Error(`failed to try resolving symlinks in path ${quote(path)}: ${why}`);
  });
}

/**
 * Reads a container log in CRI format (`TIME STREAM TAGS TEXT`). With `follow` it continues across rotations until the
 * container exits or the signal aborts; otherwise it stops at the file's current end. `opened` comes from `openLog`.
 */
export async function* readLog(
  path: string,
  opened: FileHandle,
  options: LogOptions,
  source: LogSource,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, void> {
  const { follow, tailLines, limitBytes } = options;
  let follower: LogFollower | undefined;
  let handle = opened;
  let next: FileHandle | undefined;
  try {
    if (follow) follower = new LogFollower(path, opened, source, signal);
    const lines = new LineFilter(options);
    let left = limitBytes ?? Number.MAX_SAFE_INTEGER;
    const { size } = await handle.stat();
    let at = tailLines === undefined ? 0 : await startOfTail(handle, size, tailLines);
    const buffer = Buffer.allocUnsafe(CHUNK);
    while (!signal.aborted) {
      // Checked before the read, so that output written before the exit is not missed.
      const running = follow && source.isRunning();
      const changed = follower?.nextChange();
      const { bytesRead } = await handle.read(buffer, 0, follow ? CHUNK : Math.min(CHUNK, size - at), at);
      if (bytesRead > 0) {
        at += bytesRead;
        for (const text of lines.push(buffer.subarray(0, bytesRead))) {
          const part = text.subarray(0, left);
          left -= part.length;
          if (part.length > 0) yield part;
          if (left <= 0) return;
        }
        continue;
      }
      if (next) {
        await handle.close();
        [handle, next, at] = [next, undefined, 0];
        lines.reset();
        continue;
      }
      // The current file is read once more before the switch: it may have grown meanwhile.
      next = await follower?.nextFile();
      if (next) continue;
      if (!running) return;
      await changed;
    }
  } finally {
    await follower?.stop();
    await next?.close();
    await handle.close();
  }
}

/** Where the last `count` lines begin. */
async function startOfTail(handle: FileHandle, size: number, count: number): Promise<number> {
  if (count === 0) return size;
  const buffer = Buffer.allocUnsafe(CHUNK);
  let seen = 0;
  for (let end = size; end > 0; ) {
    const start = Math.max(0, end - CHUNK);
    const { bytesRead } = await handle.read(buffer, 0, end - start, start);
    for (let i = bytesRead - 1; i >= 0; i--) {
      // Ignore the trailing newline.
      if (buffer[i] === 0x0a && start + i !== size - 1 && ++seen === count) return start + i + 1;
    }
    end = start;
  }
  return 0;
}

/** Splits bytes into log lines, and returns the text of those that match the options. */
class LineFilter {
  readonly #options: LogOptions;
  #rest: Buffer = Buffer.alloc(0);
  /** The last output ended a line. */
  #atStart = true;

  constructor(options: LogOptions) {
    this.#options = options;
  }

  reset(): void {
    this.#rest = Buffer.alloc(0);
  }

  push(chunk: Buffer): Buffer[] {
    const out: Buffer[] = [];
    let rest = this.#rest.length ? Buffer.concat([this.#rest, chunk]) : chunk;
    for (;;) {
      const end = rest.indexOf(0x0a);
      if (end < 0) break;
      const text = this.#line(rest.subarray(0, end));
      if (text) out.push(text);
      rest = rest.subarray(end + 1);
    }
    if (rest.length > MAX_LINE_BYTES) throw new Error('log line is too long');
    this.#rest = ownBytes(rest);
    return out.length > 1 ? [Buffer.concat(out)] : out;
  }

  #line(line: Buffer): Buffer | undefined {
    const first = line.indexOf(0x20);
    const second = line.indexOf(0x20, first + 1);
    const third = line.indexOf(0x20, second + 1);
    if (first < 0 || second < 0 || third < 0) return undefined; // skip malformed lines, as the kubelet does
    const time = line.toString('latin1', 0, first);
    const { since, stream, timestamps } = this.#options;
    if (stream && line.toString('latin1', first + 1, second) !== stream) return undefined;
    if (since && logTime(time) < since) return undefined;
    const partial = line[second + 1] === 0x50; // "P" marks a partial line
    const parts: Buffer[] = [];
    if (timestamps && this.#atStart) parts.push(line.subarray(0, first + 1));
    // Buffer.concat copies, which is needed because the read buffer is reused.
    parts.push(line.subarray(third + 1));
    if (!partial) parts.push(Buffer.from('\n'));
    this.#atStart = !partial;
    return Buffer.concat(parts);
  }
}

/** Normalizes an RFC 3339 time to UTC with nine decimals, so that times compare as strings. Other text is unchanged. */
export function logTime(text: string): string {
  const match = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(text);
  if (!match) return text;
  const [, seconds = '', fraction = '', zone = 'Z'] = match;
  const ms = Date.parse(`${seconds}${zone}`);
  return `${new Date(ms).toISOString().slice(0, 19)}.${fraction.padEnd(9, '0')}Z`;
}
