import { expect, test, vi } from 'vitest';
import { CommandError, type Run } from '../../lib/process/run.ts';
import { deleteFlows } from './conntrack.ts';

const expired = new CommandError("conntrack: Operation failed: such conntrack doesn't exist", 1);

test('a deletion continues at once after an entry that expired meanwhile', async () => {
  const run = vi.fn<Run>().mockRejectedValueOnce(expired).mockRejectedValueOnce(new CommandError('0 flow entries', 1));
  await deleteFlows(run, ['-p', 'udp']);
  expect(run).toHaveBeenCalledTimes(2);
});

test('a deletion that never completes fails', async () => {
  await expect(deleteFlows(vi.fn<Run>().mockRejectedValue(expired), [])).rejects.toBe(expired);
});
