/** Follows one direction of an HTTP/2 connection, far enough to find gRPC's methods and messages (RFC 9113, RFC 7541). */

export interface Frame {
  readonly type: number;
  readonly stream: number;
  readonly endsStream: boolean;
  readonly payload: Buffer;
}

export const [DATA, HEADERS, RESET] = [0, 1, 3];
const HEADER_BYTES = 9;

/** Returns a function that takes the bytes as they arrive. gRPC neither pads its frames nor gives them priorities. */
export function frameReader(prefaceBytes: number, onFrame: (frame: Frame) => void): (chunk: Buffer) => void {
  let rest: Buffer = Buffer.alloc(0);
  let at = prefaceBytes;
  return (chunk) => {
    rest = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    while (at + HEADER_BYTES <= rest.length) {
      const end = at + HEADER_BYTES + rest.readUIntBE(at, 3);
      if (end > rest.length) break;
      const type = rest.readUInt8(at + 3);
      const endsStream = type === RESET || (type <= HEADERS && (rest.readUInt8(at + 4) & 1) === 1);
      onFrame({ type, endsStream, stream: rest.readUInt32BE(at + 5), payload: rest.subarray(at + HEADER_BYTES, end) });
      at = end;
    }
    const used = Math.min(at, rest.length);
    [rest, at] = [rest.subarray(used), at - used];
  };
}

/** The characters with Huffman codes of 5 to 8 bits, in the order of their codes. Paths have no others. */
const SHORT_CODES = ['012aceiost', ' %-./3456789=A_bdfghlmnpru', ':BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz', '&*,;XZ'];
const STATIC_ENTRIES = 61;
const MAX_DYNAMIC_ENTRIES = 128;

const characters = new Map<string, string>();
SHORT_CODES.reduce((first, some, i) => {
  for (const [n, character] of [...some].entries())
    characters.set((first + n).toString(2).padStart(5 + i, '0'), character);
  return (first + some.length) * 2;
}, 0);

function decodeHuffman(bytes: Buffer): string {
  let [text, code] = ['', ''];
  for (const byte of bytes)
    for (let bit = 7; bit >= 0; bit--) {
      code += (byte >> bit) & 1;
      const character = characters.get(code);
      if (character) [text, code] = [text + character, ''];
    }
  return text;
}

/** Returns a function that finds the path in a header block. It must see every block of the connection. */
export function pathReader(): (block: Buffer) => string | undefined {
  const table: (() => string)[] = [];
  return (block) => {
    let at = 0;
    const integer = (bits: number): number => {
      const most = 2 ** bits - 1;
      let value = block.readUInt8(at++) & most;
      for (let more = value === most, shift = 0; more; shift += 7) {
        const byte = block.readUInt8(at++);
        value += (byte & 0x7f) << shift;
        more = byte >= 0x80;
      }
      return value;
    };
    const text = (): (() => string) => {
      const isHuffman = block.readUInt8(at) >= 0x80;
      const length = integer(7);
      const bytes = block.subarray(at, at + length);
      at += length;
      let decoded: string | undefined;
      return () => (decoded ??= isHuffman ? decodeHuffman(bytes) : bytes.toString());
    };
    let path: string | undefined;
    while (at < block.length) {
      const first = block.readUInt8(at);
      let value: (() => string) | undefined;
      if (first >= 0x80) value = table[integer(7) - STATIC_ENTRIES - 1];
      else if (first >> 5 === 1) integer(5);
      else {
        const isIndexed = first >= 0x40;
        if (integer(isIndexed ? 6 : 4) === 0) text();
        value = text();
        if (isIndexed && table.unshift(value) > MAX_DYNAMIC_ENTRIES) table.pop();
      }
      // Only the path starts with a slash, and it precedes the ordinary headers.
      if (path === undefined && value?.().startsWith('/')) path = value();
    }
    return path;
  };
}
