import { expect, test } from 'vitest';
import type { Task } from './quorum.ts';
import { SlowStart } from './slow-start.ts';

const task: Task = {
  unit: 0,
  attempt: 0,
  account: 'ada',
  host: 1,
  deadline: 1000,
  state: 'running',
  output: undefined,
  agreesWith: [],
};

test("a host's limit grows with successes and lasting tasks, and starts over after a failure", () => {
  const slowStart = new SlowStart(1000);
  slowStart.record(task, true);
  expect([slowStart.limit('ada', 1, [], 0), slowStart.limit('ada', 2, [], 0)]).toEqual([3, 2]);
  slowStart.record(task, false);
  expect([299_999, 300_000].map((now) => slowStart.limit('ada', 1, [task], now))).toEqual([2, 3]);
});
