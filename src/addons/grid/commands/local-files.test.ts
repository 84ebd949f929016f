import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { writeFiles } from '../../../../test/support/grid-fixture.ts';
import { findInputs, findPrograms, findShared } from './local-files.ts';

const root = mkdtempSync(join(tmpdir(), 'skiff-grid-'));
afterAll(() => rmSync(root, { recursive: true }));
const folder = (files: Record<string, string | Buffer>) => writeFiles(mkdtempSync(join(root, 'case-')), files);
const program = (content: string | Buffer, prefix = '') => `${prefix}${join(folder({ program: content }), 'program')}`;
const elf = (machine: number) => Buffer.from([0x7f, ...Buffer.from('ELF'), ...Array(14).fill(0), machine, 0]);

test('detects the platform of a program, unless it is given', () => {
  const operands = [
    program('#!/bin/sh\n'),
    program(elf(62)),
    program(elf(183)),
    program('#!/bin/sh\n', 'darwin/arm64='),
  ];
  expect(findPrograms(operands).map(({ name }) => name)).toEqual(['any', 'linux/amd64', 'linux/arm64', 'darwin/arm64']);
});

test.each([
  ['MZ\0', '', 'cannot tell its platform'],
  ['#!/bin/sh\n', 'windows/amd64=', 'windows/amd64 runs no scripts'],
  ['#!/bin/sh\n', 'solaris/amd64=', 'the platform solaris/amd64 is not supported'],
  ['#!/bin/sh\r\n', '', 'Windows line endings'],
  ['\ufeff#!/bin/sh\n', '', 'byte order mark'],
  ['print(1)\n', '', 'cannot tell its platform'],
  ['', '', 'cannot tell its platform'],
  [elf(62), 'linux/arm64=', 'it is a program for linux/amd64'],
])('refuses the program %j %s', (content, prefix, message) => {
  expect(() => findPrograms([program(content, prefix)])).toThrow(message);
});

test('refuses two programs for one platform, and shared files that would collide', () => {
  expect(() => findPrograms([program('#!a'), program('#!b')])).toThrow('two programs for the platform any');
  expect(() => findShared([program(''), program('')])).toThrow('two shared files named program');
  expect(() => findShared([join(folder({ input: '' }), 'input')])).toThrow('reserved');
});

test('finds inputs in subfolders and behind symlinks, and counts hidden names', () => {
  const dir = folder({ 'a/x': '1', 'a-b': '22', '.DS_Store': '', '.git/config': '' });
  symlinkSync('a-b', join(dir, 'link'));
  const { inputs, hidden } = findInputs(dir);
  expect(inputs.map(({ name, size }) => `${name} ${size}`)).toEqual(['a-b 2', 'a/x 1', 'link 2']);
  expect(hidden).toBe(2);
  symlinkSync('.', join(dir, 'loop'));
  expect(() => findInputs(dir)).toThrow('not a regular file');
});

test('rejects an empty or missing input folder, and names with control characters or invalid UTF-8', () => {
  expect(() => findInputs(folder({}))).toThrow('has no files');
  expect(() => findInputs(join(root, 'absent'))).toThrow('not a folder');
  expect(() => findInputs(folder({ 'a\nb': '' }))).toThrow('control character');
  const dir = folder({});
  writeFileSync(Buffer.from(`${dir}/\xe9`, 'latin1'), '');
  expect(() => findInputs(dir)).toThrow('invalid UTF-8');
});
