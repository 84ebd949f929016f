import { open } from 'node:fs/promises';

/** Whether a file holds exactly `expected`. Reads one byte more at most, because containers can write to the file. */
export async function hasContent(file: string, expected: string): Promise<boolean> {
  const wanted = Buffer.from(expected);
  try {
    await using handle = await open(file);
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(wanted.length + 1));
    return wanted.equals(buffer.subarray(0, bytesRead));
  } catch {
    return false;
  }
}
