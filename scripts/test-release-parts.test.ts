import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import packageJson from '../package.json' with { type: 'json' };
import { projects } from '../vitest.config.ts';
import { harnesses } from './test-harnesses.ts';
import { releaseParts } from './test-release-parts.ts';
import { root } from './test-run.ts';

const partsOf = (...args: string[]) => releaseParts(args, '4711', '/peer');
const read = (file: string) => readFileSync(join(root, file), 'utf8');

test('every Vitest project and every harness has a part, and each harness gets the seed', () => {
  const names = partsOf().flatMap((part) => ('project' in part ? part.project : []));
  expect(names.sort()).toEqual(Object.keys(projects).sort());
  const commands = partsOf().flatMap((part) => ('command' in part ? [part.command] : []));
  const programs = Object.values(harnesses).map(({ program }) => program);
  expect(commands.flat()).toEqual(expect.arrayContaining([...programs, '--soak']));
  // The benchmark draws no random cases.
  expect(commands.filter((command) => !command.includes('4711'))).toEqual([[process.execPath, 'bench/release.ts']]);
});

test('the harnesses are those that package.json names', () => {
  const scripts = Object.entries(packageJson.scripts).filter(([, line]) => line.includes('harness'));
  expect(scripts.sort()).toEqual(
    Object.keys(harnesses)
      .map((name) => [name, `node scripts/test-harness.ts ${name}`])
      .sort(),
  );
});

test('each filter has its own run, so that one without a match fails', () => {
  expect(partsOf('long:compose:grid')).toMatchObject([{ filters: ['compose'] }, { filters: ['grid'] }]);
});

test.for([
  ['nothing', 'Unknown part "nothing"'],
  ['fuzz:pods', 'take a filter, not fuzz'],
  ['long:', 'Bad filter in "long:"'],
  ['unit:--passWithNoTests', 'Bad filter'],
])('the part %s is refused', ([part = '', message]) => {
  expect(() => partsOf(part)).toThrow(message);
});

test.for(['', '0', '1e3', '9007199254740993'])('the seed "%s" is refused', (seed) => {
  expect(() => releaseParts([], seed, '')).toThrow('SEED must be a whole number');
});

test('no fast-check test has a literal seed, which SEED could not change', () => {
  const files = globSync('{src,test}/**/*.test.ts', { cwd: root });
  expect(files.length).toBeGreaterThan(100);
  const isPinned = (text: string) => text.includes("from 'fast-check'") && /\bseed(:| =) \d/.test(text);
  expect(files.filter((file) => isPinned(read(file)))).toEqual([]);
});
