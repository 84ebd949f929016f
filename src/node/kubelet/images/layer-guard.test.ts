import { expect, test } from 'vitest';
import { FakeClock, settle } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { LayerGuard } from './layer-guard.ts';

test('verifies an image at its first container, and once for each failed start', async () => {
  const [clock, verified] = [new FakeClock(), [] as string[]];
  const guard = new LayerGuard({
    clock,
    log: silent,
    cri: {
      snapshotMounts: async () => [
        { type: 'overlay', source: '', options: ['upperdir=/3/fs', 'lowerdir=/2/fs:/1/fs'] },
      ],
    },
    verify: async (dir) => void verified.push(dir),
  });
  const running = {
    id: 'a',
    image: 'i',
    imageId: 'i',
    state: 'running',
    exitCode: 0,
    startedAt: 1,
    finishedAt: 2,
  } as const;
  const failed = { ...running, state: 'exited', exitCode: 1 } as const;
  const after = async (...change: Parameters<LayerGuard['observe']>) => {
    guard.observe(...change);
    for (const ms of [2000, 60_000]) await settle().then(() => clock.advance(ms));
    return verified.splice(0).join();
  };
  expect(await after([], [running, { ...running, id: 'b' }])).toBe('/2,/1');
  expect(await after([], [running, { ...failed, exitCode: 0 }, { ...failed, finishedAt: 9000 }])).toBe('');
  expect([await after([running], [failed]), await after([failed], [failed])]).toEqual(['/2,/1', '']);
});
