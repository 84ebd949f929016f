import { expect, test } from 'vitest';
import { countsOf, describeVerdict, verdictOf } from './test-release-results.ts';

const run = (source: string, counts = {}, seed = '1') => ({
  part: 'fuzz',
  source,
  commit: `of-${source}`,
  seed,
  seconds: 7,
  ...{ passed: 3, failed: 0, skipped: 0, ...counts },
});
const [failed, skipped] = [{ failed: 1 }, { skipped: 1 }];

test.for([
  ['no run', [], {}, 'not run'],
  ["another part's pass", [{ ...run('new'), part: 'kills' }], {}, 'not run'],
  ['a pass', [run('new')], {}, 'passed'],
  ['a pass with another seed than the given one', [run('new')], { seed: '2' }, 'not run'],
  ['a skipped test', [run('new', skipped)], {}, 'skipped tests'],
  ['a pass after a missing program was installed', [run('new', skipped), run('new')], {}, 'passed'],
  ['a pass on a retry', [run('new', failed), run('new')], {}, 'flaky'],
  ['a failure after a pass', [run('new'), run('new', failed)], {}, 'flaky'],
  ['a pass with another seed than the failure', [run('new', failed), run('new', {}, '2')], {}, 'failed'],
  ['a pass after a fix', [run('old', failed), run('new')], {}, 'passed'],
  ['an earlier pass', [run('old')], {}, 'not run'],
  ['an earlier pass that is kept', [run('old')], { keepsEarlier: true }, 'passed earlier'],
  ['an earlier retry', [run('old', failed), run('old')], { keepsEarlier: true }, 'not run'],
  ['an earlier pass before a failure', [run('older'), run('old', failed)], { keepsEarlier: true }, 'not run'],
  ['a failure after an earlier pass', [run('old'), run('new', failed)], { keepsEarlier: true }, 'failed'],
] as const)('the verdict on %s', ([, results, options, state]) => {
  expect(verdictOf('fuzz', results, { source: 'new', keepsEarlier: false, ...options }).state).toBe(state);
});

test('a kept pass names its commit', () => {
  expect(describeVerdict('fuzz', verdictOf('fuzz', [run('old')], { source: 'new', keepsEarlier: true }))).toBe(
    'fuzz: passed earlier (3 passed, 0 failed, 0 skipped; 7 s, commit of-old, seed 1)',
  );
});

test.for([
  ['text\n5 passed, 0 failed, 2 skipped\n', true, [5, 0, 2]],
  ['5 passed, 2 failed, 0 skipped\n', false, [5, 2, 0]],
  ['5 passed, 0 failed, 0 skipped\n', false, [5, 1, 0]],
  ['5 passed, 0 failed, 0 skipped\nKilled\n', false, [0, 1, 0]],
  ['no difference\n', true, [1, 0, 0]],
] as const)('counts the output %j', ([output, succeeded, [passed, failed, skipped]]) => {
  expect(countsOf(output, succeeded)).toEqual({ passed, failed, skipped });
});
