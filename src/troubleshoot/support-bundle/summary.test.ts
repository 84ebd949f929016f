import { expect, test } from 'vitest';
import { reviewChecks, reviewNode, Section, verdict } from './summary.ts';

const startup = [
  'level=error msg="failed to load cni during init, please check" error="cni config load failed: no network config found in /a"',
  'level=error msg="failed to reload cni configuration after receiving fs change event" error="no network config found in /a"',
];

function errorsOf(lines: string[], healthy: boolean): string {
  const errors = new Section('Errors');
  reviewNode('a', { 'containerd.log': lines.join('\n') }, errors, new Section('Gaps'), healthy);
  return errors.render((text) => text);
}

test("containerd's errors are shown only beside a problem, and those of its start never", () => {
  const lines = ['level=error msg="ExecSync failed"', ...startup];
  expect(errorsOf(lines, true)).toBe('');
  expect(errorsOf(lines, false)).toBe('Errors\n- a/containerd.log: level=error msg="ExecSync failed"\n\n');
});

test('failed checks and checks with warnings are listed with their remedies', () => {
  const [failed, warnings] = [new Section('Failed'), new Section('Warnings')];
  const checks = [
    { name: 'API', healthy: true, message: 'Ready' },
    { name: 'Build', healthy: true, message: 'Another build runs', warning: 'Restart the cluster.' },
    { name: 'DNS', healthy: false, message: 'No answer', remedy: 'See the log.' },
  ] as const;
  reviewChecks(checks, failed, warnings);
  expect([failed, warnings].map((section) => section.render((text) => text))).toEqual([
    'Failed\n- DNS: No answer. See the log.\n\n',
    'Warnings\n- Build: Another build runs. Restart the cluster.\n\n',
  ]);
});

test('a summary says "No problems" only if everything could be checked', () => {
  const [problems, gaps] = [new Section('Problems'), new Section('Gaps')];
  expect(verdict([problems], gaps)).toBe('No problems found.\n\n');
  gaps.add('node b: timeout');
  expect(verdict([problems], gaps)).toBe('Nothing is wrong in what could be checked.\n\n');
  problems.add('Pod web: OOMKilled');
  expect(verdict([problems], gaps)).toBe('');
});
