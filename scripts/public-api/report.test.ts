import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { commandEntries } from './commands.ts';
import { exportEntries } from './exports.ts';
import { formatReport, removedFrom } from './report.ts';

function exportsOf(source: string) {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-api-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'tsconfig.json'), JSON.stringify({ compilerOptions: { types: [], lib: ['es2022'] } }));
  writeFileSync(join(dir, 'index.ts'), source);
  return exportEntries(dir, 'tsconfig.json', { lib: 'index.ts' });
}

test('a removed export, option, method or member of an unexported type is reported; a private one is not', () => {
  const before = exportsOf(`
    interface Result { code: number; text: string }
    export function run(options: { retries: number; quiet: boolean }): Promise<Result[]> { throw options; }
    export class Queue<T> { #size = 0; private head = 0; add(item: T) {} clear() {} static of() {} }
    export const gone = 1;`);
  const after = exportsOf(`
    interface Result { code: number }
    export function run(options: { retries: number; added?: string }): Promise<Result[]> { throw options; }
    export class Queue<T> { add(item: T) {} }`);
  expect(removedFrom(formatReport(before), after)).toEqual([
    'export lib gone',
    'member Queue.clear',
    'member Queue.static.of',
    'member Result.text',
    'member run(0).quiet',
  ]);
  expect(removedFrom(formatReport(after), after)).toEqual([]);
});

test('a removed command, alias, argument, flag or choice is reported', () => {
  const before = new Command('skiff');
  before
    .command('list')
    .alias('ls')
    .argument('[name]')
    .addOption(new Option('-o, --output <format>').choices(['text', 'json']));
  before.command('old', { hidden: true });
  const after = new Command('skiff');
  after.command('list').addOption(new Option('--output <format>').choices(['text', 'yaml']));
  expect(removedFrom(formatReport(commandEntries(before)), commandEntries(after))).toEqual([
    'command skiff list $1',
    'command skiff list --output=json',
    'command skiff list -o',
    'command skiff ls',
    'command skiff old',
  ]);
});
