// The files that make test-release keeps between runs, and the hash of the source that a result belongs to.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { messageOf } from '../src/lib/errors/message-of.ts';
import { validateJson } from '../src/lib/validate.ts';
import type { Result } from './test-release-results.ts';

/** It reports the results, so writing them down must not outdate them. */
const RESULTS_PAGE = 'docs/internals/conformance.md';

/** Covers every file that git tracks or would track, with its content and whether it is executable. */
export function sourceHash(root: string): string {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const names = execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 64 << 20 }).split('\0');
  const hash = createHash('sha256');
  for (const name of names.filter((one) => one !== '' && one !== RESULTS_PAGE).sort()) {
    const file = join(root, name);
    const stats = lstatSync(file, { throwIfNoEntry: false });
    if (!stats || stats.isDirectory()) continue;
    const content = stats.isSymbolicLink() ? readlinkSync(file) : readFileSync(file);
    hash.update(`${name}\0${stats.mode & 0o100}\0${content.length}\0`).update(content);
  }
  return hash.digest('hex').slice(0, 16);
}

const resultSchema = v.object({
  part: v.string(),
  source: v.string(),
  commit: v.string(),
  seed: v.string(),
  seconds: v.number(),
  passed: v.number(),
  failed: v.number(),
  skipped: v.number(),
});

const parseResult = (line: string): Result => validateJson(resultSchema, line);

/** The file has one line for each run of a part. A damaged line may have been a failure, so it is an error. */
export function readResults(file: string): Result[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.flatMap((line, index) => {
    try {
      return line.trim() === '' ? [] : [parseResult(line.replace(/^\uFEFF/, ''))];
    } catch (error) {
      throw new Error(
        `Line ${index + 1} of ${file} is damaged (${messageOf(error)}). Delete it to run its part again.`,
      );
    }
  });
}

export const recordResult = (file: string, result: Result): void => appendFileSync(file, `${JSON.stringify(result)}\n`);
