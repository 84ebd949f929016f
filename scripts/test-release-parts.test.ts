import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import packageJson from '../package.json' with { type: 'json' };
import { projects } from '../vitest.config.ts';
import { harnesses } from './test-harnesses.ts';
import { needingInputs } from './test-release-gate.ts';
import { releaseParts } from './test-release-parts.ts';
import { root } from './test-run.ts';

const partsOf = (...args: string[]) => releaseParts(args, '4711', '/peer');
const read = (file: string) => readFileSync(join(root, file), 'utf8');

const namesOf = (...args: string[]) => partsOf(...args).map(({ name }) => name);

test('every Vitest project and every harness has a part, and each harness gets the seed', () => {
  const commands = partsOf('*').map(({ command }) => command);
  const suites = commands.filter((command) => command.includes('scripts/test.ts'));
  expect([...new Set(suites.map((command) => command[2]))].sort()).toEqual(Object.keys(projects).sort());
  const programs = Object.values(harnesses).map(({ program }) => program);
  expect(commands.flat()).toEqual(expect.arrayContaining([...programs, '--soak']));
  // The damage sweep and the benchmark draw no random cases.
  expect(commands.filter((command) => !suites.includes(command) && !command.includes('4711'))).toEqual([
    [process.execPath, 'test/damage/run.ts'],
    [process.execPath, 'bench/release.ts'],
  ]);
});

test('each file of the long suites is a part with a name of its own', () => {
  const files = partsOf('long', 'vm').map(({ command }) => command.at(-1));
  expect(files).toEqual(expect.arrayContaining(globSync('test/{long,vm}/*.test.ts', { cwd: root })));
  expect(files).toContain('test/attacks/floods.test.ts');
  expect(new Set(namesOf('*')).size).toBe(namesOf('*').length);
});

test("the gate and the nightly workflow's shards have each part once, except those that need an input", () => {
  const shards: number[] = parse(read('.github/workflows/nightly.yml')).jobs.shard.strategy.matrix.shard;
  const nightly = shards.flatMap((shard) => namesOf(`nightly:${shard}/${shards.length}`));
  expect([...namesOf(), ...nightly, ...needingInputs].sort()).toEqual(namesOf('*').sort());
});

test('a suite that overloads the machine runs alone', () => {
  expect(partsOf('long:rolling-updates', 'long:compose').map(({ runsAlone }) => runsAlone)).toEqual([true, false]);
  expect(partsOf('node-differential', 'fuzz').map(({ runsAlone }) => runsAlone)).toEqual([true, false]);
});

test('the suite whose mounts other test hosts would hold runs alone', () => {
  expect(partsOf('long:sized-images')).toMatchObject([{ runsAlone: true }]);
});

test('the harnesses are those that package.json names', () => {
  const scripts = Object.entries(packageJson.scripts).filter(([, line]) => line.includes('harness'));
  expect(scripts.sort()).toEqual(
    Object.keys(harnesses)
      .map((name) => [name, `node scripts/test-harness.ts ${name}`])
      .sort(),
  );
});

test('a name selects one part, and a pattern several, each once', () => {
  expect(namesOf('long:compose', 'kills')).toEqual(['long:compose', 'kills']);
  expect(namesOf('long:wireguard*', 'long:wireguard-ha')).toEqual(['long:wireguard', 'long:wireguard-ha']);
});

test.for(['nothing', 'fuzz:pods', 'long:', 'long:nothing*', 'nightly:0/2', 'nightly:3/2', 'nightly:1/0', 'nightly:1'])(
  'the part %s is refused, also beside a known one',
  (part) => {
    expect(() => partsOf('fuzz', part)).toThrow(`No part matches "${part}"`);
  },
);

test.for(['', '0', '1e3', '9007199254740993'])('the seed "%s" is refused', (seed) => {
  expect(() => releaseParts([], seed, '')).toThrow('SEED must be a whole number');
});

test('no fast-check test has a literal seed, which SEED could not change', () => {
  const files = globSync('{src,test}/**/*.test.ts', { cwd: root });
  expect(files.length).toBeGreaterThan(100);
  const isPinned = (text: string) => text.includes("from 'fast-check'") && /\bseed(:| =) \d/.test(text);
  expect(files.filter((file) => isPinned(read(file)))).toEqual([]);
});
