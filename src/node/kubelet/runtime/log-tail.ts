import { open } from 'node:fs/promises';

/** The time, the stream and the tag before a record's text. */
const MAX_PREFIX_BYTES = 64;
/** The runtime splits a longer line into several records. */
const MAX_RECORD_BYTES = 16_384 + MAX_PREFIX_BYTES;

/** The text of the last lines of a CRI log file, at most `maxBytes` of it; "" when it cannot be read. */
export async function readLogTail(file: string, maxLines: number, maxBytes: number): Promise<string> {
  await using handle = await open(file).catch(() => undefined);
  if (!handle) return '';
  const { size } = await handle.stat();
  // The record in which the window begins is lost.
  const window = Math.min(size, maxBytes + maxLines * MAX_PREFIX_BYTES + MAX_RECORD_BYTES);
  const buffer = Buffer.alloc(window);
  await handle.read(buffer, 0, window, size - window);
  const lines = buffer.toString('latin1').split('\n');
  if (window < size) lines.shift();
  const texts = lines
    .map((line) => /^\S+ \S+ ([FP])\S* (.*)$/s.exec(line))
    .filter((m) => m !== null)
    .map(([, flag, text]) => (flag === 'P' ? (text ?? '') : `${text}\n`));
  return Buffer.from(texts.slice(-maxLines).join('').slice(-maxBytes), 'latin1').toString();
}
