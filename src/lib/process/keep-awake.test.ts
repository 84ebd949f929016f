import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { keepAwake } from './keep-awake.ts';
import { statusOf } from './process-view.ts';

test.runIf(process.platform === 'linux')('resumes a child that has stopped already', async () => {
  const child = spawn('sh', ['-c', 'kill -STOP $$; exit 7']);
  onTestFinished(() => void child.kill('SIGKILL'));
  await expect.poll(() => statusOf(child.pid ?? 0)?.state).toBe('T');
  keepAwake(child);
  expect(await once(child, 'exit')).toEqual([7, null]);
});
