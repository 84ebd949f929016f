// Copies for values that are kept. A view keeps all of its source alive, which no budget would count.
import { jsonParse } from '../json-parse.ts';

/** Joins the parts in memory of their own. A small result of `Buffer.from` or `Buffer.concat` is a view of a shared block. */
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

/** V8 copies shorter substrings, and makes longer ones views. */
const MIN_VIEW_LENGTH = 13;

/** For a substring, or a string that was built from one. */
export const ownText = (text: string): string =>
  text.length < MIN_VIEW_LENGTH ? text : jsonParse(JSON.stringify(text));
