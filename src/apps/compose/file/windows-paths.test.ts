import { expect, it } from 'vitest';
import { resolvePath } from './normalize.ts';
import { longVolume } from './short-syntax.ts';
import { entriesOf } from './tree.ts';

it.each([
  ['./html', 'C:\\app\\html'],
  ['~\\data', 'C:\\Users\\jo\\data'],
  ['D:/data', 'D:\\data'],
  ['/etc/localtime', '/etc/localtime'],
])('resolves %s on Windows', (path, expected) => {
  expect(resolvePath(path, { base: 'C:\\app', home: 'C:\\Users\\jo' })).toBe(expected);
});

it.each([
  ['C:\\app:/w:ro', 'bind C:\\app /w'],
  ['c:/app:/w', 'bind c:/app /w'],
  ['c:/data:ro', 'volume c /data'],
])('reads the volume %s on Windows', (text, expected) => {
  const entries = entriesOf(longVolume(text, { file: 'f', line: 1, path: '' }, () => {}, true));
  expect(['type', 'source', 'target'].map((key) => entries.get(key)?.value).join(' ')).toBe(expected);
});
