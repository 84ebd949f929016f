import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { type Checksum, fileEntry, readArchive, readBody, writeArchive } from './archive.ts';

/** gzip's header has a time and flags that nothing checks. */
const GZIP_HEADER_BYTES = 10;

async function archiveOf(text: string): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  const store = async (chunks: AsyncIterable<Uint8Array>) => {
    bytes = Buffer.from(await buffer(chunks));
  };
  await writeArchive(store, (add) => add(fileEntry('file', Buffer.from(text), 0)));
  return bytes;
}

async function read(bytes: Buffer, checksum: Checksum): Promise<string> {
  let text = '';
  for await (const entry of readArchive(Readable.from([bytes]), undefined, checksum)) text += await readBody(entry, 99);
  return text;
}

test.each(['crc32', 'sha256'] as const)(
  'with %s, no truncated or changed archive gives wrong data',
  async (checksum) => {
    const whole = await archiveOf('content');
    expect(await read(whole, checksum)).toBe('content');
    for (let at = whole.length - 1; at >= GZIP_HEADER_BYTES; at -= 5) {
      await expect(read(whole.subarray(0, at), checksum)).rejects.toThrow();
      const changed = Buffer.from(whole);
      changed.writeUInt8(whole.readUInt8(at) ^ 1, at);
      // Some bits of a deflate stream change nothing.
      expect(await read(changed, checksum).catch(() => 'refused')).toBeOneOf(['refused', 'content']);
    }
  },
);
