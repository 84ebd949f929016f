import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readResults, recordResult, sourceHash } from './test-release-record.ts';

function directory() {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-release-record-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

test('the hash follows the files, not the commits, the ignored files or the page of results', () => {
  const dir = directory();
  const git = (...args: string[]) => execFileSync('git', args, { cwd: dir, stdio: 'ignore' });
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  };
  git('init');
  write('.gitignore', 'dist\n');
  write('src/a.ts', 'a');
  const first = sourceHash(dir);
  git('add', '.');
  write('dist/a.js', 'a');
  write('docs/internals/conformance.md', 'passed');
  expect(sourceHash(dir)).toBe(first);

  const changes = [
    () => write('src/a.ts', 'b'),
    () => chmodSync(join(dir, 'src/a.ts'), 0o755),
    () => write('docs/guide.md', ''),
    () => rmSync(join(dir, 'src/a.ts')),
  ];
  const hashes = changes.map((change) => {
    change();
    return sourceHash(dir);
  });
  expect(new Set([first, ...hashes]).size).toBe(5);
});

test('results are read back, and a damaged line is named', () => {
  const file = join(directory(), 'results.jsonl');
  expect(readResults(file)).toEqual([]);
  const result = { part: 'fuzz', source: 's', commit: 'c', seed: '1', seconds: 1, passed: 1, failed: 0, skipped: 0 };
  recordResult(file, result);
  recordResult(file, { ...result, failed: 1 });
  expect(readResults(file)).toEqual([result, { ...result, failed: 1 }]);
  appendFileSync(file, '{"part":"kills"}\n');
  expect(() => readResults(file)).toThrow(/Line 3 of .* is damaged \(source is missing\)/);
});
