import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { protectThisProcess, setOomScore, unprotectChild } from './oom-score.ts';

test("sets a process's score, and reports a refusal", () => {
  const child = spawn('sleep', ['60']);
  onTestFinished(() => void child.kill());
  const pid = child.pid ?? 0;
  expect(setOomScore(pid, 1000)).toBeUndefined();
  expect(readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8')).toBe('1000\n');
  expect(setOomScore(pid, 1001)).toContain('EINVAL');
});

test.each([
  ['EACCES', [[process.pid, -999]], 1],
  [
    undefined,
    [
      [process.pid, -999],
      [7, 0],
    ],
    0,
  ],
])('children lose the protection only if the process got it (refusal: %s)', (refusal, writes, messages) => {
  const [set, info] = [vi.fn(() => refusal), vi.fn()];
  protectThisProcess({ info }, set);
  unprotectChild(7, set);
  expect(set.mock.calls).toEqual(writes);
  expect(info).toHaveBeenCalledTimes(messages);
});
