import { expect, it } from 'vitest';
import { decodeText } from './decode-text.ts';

it.each([
  ['efbbbfc3a9', '\ufeffé'],
  ['6be979', 'k\ufffdy'],
  ['e28261', '\ufffd\ufffda'],
  ['eda080', '\ufffd\ufffd\ufffd'],
  ['c080', '\ufffd\ufffd'],
  ['ffe282acf09f9880', '\ufffd€😀'],
])('decodes %s as Go does', (hex, text) => expect(decodeText(Buffer.from(hex, 'hex'))).toBe(text));
