import { assert, expect, onTestFinished, test } from 'vitest';
import { memoryControlPlane } from '../../../test/support/memory-control-plane.ts';
import { realClock } from '../../lib/async/clock.ts';
import { listAddons } from './commands.ts';
import { checkAddons } from './status-checks.ts';

const addon = (name: string, enabledByDefault: boolean, check: () => Promise<string>) => ({
  name,
  description: '',
  enabledByDefault,
  cli: { checkStatus: async () => [{ name, healthy: true, message: await check() } as const] },
});

test('runs the checks of enabled add-ons, and reports one that throws under its own name', async () => {
  const available = [
    addon('broken', true, () => Promise.reject(new Error('no answer'))),
    addon('off', false, async () => 'fine'),
    addon('on', true, async () => 'fine'),
    { ...addon('sync', true, async () => 'fine'), cli: { checkStatus: () => assert.fail('threw at once') } },
  ];
  const cluster = await memoryControlPlane({ available, disabled: [], serviceClusterIpRange: '10.96.0.0/16' });
  onTestFinished(() => cluster.stop());
  await listAddons(cluster.client, available, realClock);
  expect(await checkAddons(cluster.client, available)).toEqual([
    { name: 'broken', healthy: false, message: 'no answer', remedy: expect.stringContaining('skiff logs server') },
    { name: 'on', healthy: true, message: 'fine' },
    { name: 'sync', healthy: false, message: 'threw at once', remedy: expect.stringContaining('skiff logs server') },
  ]);
});
