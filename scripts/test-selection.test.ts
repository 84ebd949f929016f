import { expect, test } from 'vitest';
import { root } from './test-run.ts';
import { selectTests } from './test-selection.ts';

test.for<[string, string[]]>([
  ['unit', []],
  ['unit .', []],
  ['unit ./src/node/network', ['src/node/network/']],
  ['unit scripts/install.test.ts', ['scripts/install.test.ts']],
  ['unit --coverage', ['--coverage', '--coverage.include=src/**/*.ts']],
  ['unit --coverage src/lib/', ['src/lib/', '--coverage', '--coverage.include=src/lib/**/*.ts']],
])('"%s" selects %j', ([line, vitestArgs]) => {
  expect(selectTests(line.split(' '), root)).toEqual({ project: 'unit', needsBuild: false, vitestArgs });
});

test('the suites that run the command need a build', () => {
  expect(selectTests(['e2e'], root).needsBuild).toBe(true);
});

test.for([
  ['--long', 'Unknown suite "--long"'],
  ['unit src/kubelet', 'not "src/kubelet"'],
  ['unit test/plan-differential', 'Its tests are in the suite integration'],
  ['integration src/lib/process', 'Its tests are in the suite unit'],
  ['unit src/lib/validate.ts', 'Name a test file'],
  ['unit ..', 'of this checkout'],
  ['unit src/lib src/kube', 'one folder or file'],
])('"%s" is refused', ([line = '', message]) => {
  expect(() => selectTests(line.split(' '), root)).toThrow(message);
});
