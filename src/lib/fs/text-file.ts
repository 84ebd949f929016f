import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { ConfigurationError } from '../errors/configuration-error.ts';
import { isError } from '../errors/is-error.ts';
import { messageOf } from '../errors/message-of.ts';

/** Larger files are refused. */
export const MAX_FILE_BYTES = 4 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

/** The encoding that a byte order mark announces; UTF-8 without one. */
export function detectEncoding(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  return bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : 'utf-8';
}

/**
 * Decodes a text file: UTF-8 or UTF-16, without byte order marks, a lone CR as LF. Invalid bytes become U+FFFD, which
 * is harmless in a comment; parsers refuse it in values (`hasInvalidBytes`).
 */
export function decodeText(bytes: Uint8Array): string {
  const text = new TextDecoder(detectEncoding(bytes)).decode(bytes);
  if (text.includes('\0')) throw new Error('contains NUL bytes: save it as UTF-8 text');
  // Concatenated files, such as certificate bundles, have a byte order mark for each part.
  return text.replace(/\r+\n|\r/g, (end) => (end === '\r\n' ? end : '\n')).replace(/^\ufeff+/gm, '');
}

export const hasInvalidBytes = (decoded: string): boolean => decoded.includes('\ufffd');
export const INVALID_BYTES = 'invalid UTF-8: save the file as UTF-8';

/**
 * Reads a file that a user supplied. `flag` ("--audit-policy-file") says where its path came from.
 * Throws a one-line ConfigurationError that names both.
 */
export function readTextFile(path: string, flag: string, maxBytes = MAX_FILE_BYTES): string {
  try {
    return readBounded(path, maxBytes);
  } catch (error) {
    throw new ConfigurationError(`${flag}: ${fileProblem(path, error)}`, { cause: error });
  }
}

const pipeTexts = new Map<string, string>();

/** Like `readTextFile`, where "-" is standard input. What a pipe has given is kept for further calls. */
export function readOnce(path: string, flag: string): string {
  const text = pipeTexts.get(path) ?? readTextFile(path === '-' ? '/dev/stdin' : path, flag);
  if (path === '-' || !statSync(path).isFile()) pipeTexts.set(path, text);
  return text;
}

/** Like `readTextFile`, but throws the underlying error. Reads pipes too, so the size is not known in advance. */
export function readBounded(path: string, maxBytes = MAX_FILE_BYTES): string {
  return decodeText(readBoundedBytes(path, maxBytes));
}

export function readBoundedBytes(path: string, maxBytes = MAX_FILE_BYTES): Buffer {
  // A parent that is Node gives a socket as standard input, which cannot be opened by name. Windows has no such name.
  const isStdinSocket = path === '/dev/stdin' && (process.platform === 'win32' || fstatSync(0).isSocket());
  const file = isStdinSocket ? 0 : openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    const chunks: Buffer[] = [];
    for (let length = 0; length <= maxBytes; ) {
      const read = readSync(file, buffer);
      if (read === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(buffer.subarray(0, read)));
      length += read;
    }
    throw new Error(`has more than ${maxBytes} bytes`);
  } finally {
    if (!isStdinSocket) closeSync(file);
  }
}

/** Cause and remedy of a failed read, starting with the path. */
export function fileProblem(path: string, error: unknown): string {
  if (error instanceof ConfigurationError) return error.message;
  const code = isError(error) && 'code' in error ? error.code : undefined;
  if (code === 'ENOENT') return `${path} does not exist: create it or correct the path`;
  if (code === 'EACCES') return `${path} is not readable by this user: change its owner or mode`;
  if (code === 'EISDIR') return `${path} is a directory`;
  return `${path} ${code === undefined ? '' : 'cannot be read: '}${messageOf(error)}`;
}
