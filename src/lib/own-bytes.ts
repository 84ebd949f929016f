/**
 * Joins the parts in memory of their own, for bytes that are kept. A view keeps all of its source alive, which no budget
 * would count, and a small result of `Buffer.from` or `Buffer.concat` is a view of a shared block.
 */
export function ownBytes(...parts: readonly Uint8Array[]): Buffer {
  let length = 0;
  for (const part of parts) length += part.length;
  const bytes = Buffer.allocUnsafeSlow(length);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
