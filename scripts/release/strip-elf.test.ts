import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { stripElf } from './strip-elf.ts';

test.skipIf(process.platform !== 'linux')("LMDB's native module loads without its debug information", () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-strip-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const original = readFileSync(`node_modules/@lmdb/lmdb-linux-${process.arch}/node.napi.glibc.node`);
  const stripped = stripElf(original);
  expect(stripped.length).toBeLessThan(original.length / 3);
  writeFileSync(join(dir, 'lmdb.node'), stripped);
  const script = 'typeof require("./lmdb.node").Env';
  expect(execFileSync(process.execPath, ['-p', script], { cwd: dir, encoding: 'utf8' })).toBe('function\n');
});

test('other files are refused', () => {
  expect(() => stripElf(Buffer.from('MZ'.padEnd(64)))).toThrow('not a 64-bit');
});
