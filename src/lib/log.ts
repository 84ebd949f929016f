import { fstatSync, writeSync } from 'node:fs';
import { type Logger, pino } from 'pino';
import { AppendQueue, writeAll } from './disk-queue.ts';
import { jsonParse } from './json-parse.ts';

export { silent } from './silent-log.ts';
export type { Logger };

/** What a log holds while its disk takes no writes. */
const MAX_WAITING_BYTES = 2 ** 20;

let descriptors: readonly number[] = [2];
let queues: readonly { readonly fd: number; readonly queue: AppendQueue }[] | undefined;

/** Makes every logger of this process write to `fd` as well as to standard error, or `only` to `fd`. */
export function copyLogTo(fd: number | undefined, { only = false } = {}): void {
  descriptors = fd === undefined ? [2] : only ? [fd] : [2, fd];
}

/** From now on, a log line does not wait for its disk. Those that are still queued are written at exit. */
export function logInBackground(): void {
  const started = descriptors.map((fd) => {
    const append = (chunks: readonly Uint8Array[]) => writeAll(fd, Buffer.concat(chunks));
    return { fd, queue: new AppendQueue(fstatSync(fd).dev, MAX_WAITING_BYTES, append) };
  });
  queues = started;
  process.once('exit', () => {
    queues = undefined;
    for (const { fd, queue } of started) writeNow(fd, Buffer.concat(queue.takeWaiting()));
  });
}

function writeNow(fd: number, bytes: Uint8Array): void {
  try {
    for (let done = 0; done < bytes.length; ) done += writeSync(fd, bytes, done);
  } catch {
    // There is nowhere to report it.
  }
}

/** If a write fails, as on a full disk, the line is lost; pino's own destination would block. */
const standardError = {
  write(line: string): void {
    const bytes = Buffer.from(line);
    if (queues) for (const { queue } of queues) queue.write(bytes).catch(() => {});
    else for (const fd of descriptors) writeNow(fd, bytes);
  },
};

/** Writes a plain-text line to the log's destinations, for a command's final message to the user. */
export const logPlain = (text: string): void => standardError.write(`${text}\n`);

/** A logger that writes JSON lines to standard error. Components take a child: `log.child({ component: 'scheduler' })`. */
export function createLogger(options: { level?: string; name?: string } = {}): Logger {
  return pino({ level: options.level ?? 'info', name: options.name }, standardError);
}

/** A logger for a command, which passes on the message of each warning and error. */
export const warningsTo = (report: (message: string) => void): Logger =>
  pino({ level: 'warn' }, { write: (line) => report(String(jsonParse(line).msg)) });
