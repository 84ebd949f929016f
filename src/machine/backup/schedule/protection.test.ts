import { expect, test } from 'vitest';
import { memoryCluster, volumeNamed } from '../../../../test/support/served-cluster.ts';
import { backupAt, entryOf } from '../repository/catalog.testing.ts';
import { unprotectedAmong, volumesToSave } from './protection.ts';

test('names each volume whose newest copy is missing, damaged, old or torn', async () => {
  const { client, addVolume } = await memoryCluster();
  await addVolume(volumeNamed(1), 'data', 'a');
  const [one = expect.unreachable()] = await volumesToSave(client);
  const why = (copy: object, backup = {}, volume = one.volume) =>
    unprotectedAmong(
      [{ ...one, volume }],
      [backupAt('2026', { volumes: [entryOf(volumeNamed(1), { takenAt: '2026', ...copy })], ...backup })],
    )?.names.join();
  expect([why({}), why({ takenAt: '2025' }, {}, { ...one.volume, kind: 'snapshot' })]).toEqual([undefined, undefined]);
  expect([
    why({ directory: 'other' }),
    why({ isDamaged: true }),
    why({}, { isDamaged: true }),
    why({ takenAt: '2025' }),
  ]).toEqual(['no copy', 'damaged', 'damaged', 'last saved 2025'].map((text) => `default/data (${text})`));
  expect(unprotectedAmong(Array(21).fill(one))).toEqual({ count: 21, names: Array(20).fill('default/data') });
});
