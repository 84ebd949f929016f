import { expect, test, vi } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { claimWith, clusterWith } from '../../../../test/support/restore-fixture.ts';
import { NodeVolumes } from '../../../node/volumes/transfer/node-volumes.ts';
import { readEntry } from './journal.ts';
import { undoRestore } from './undo.ts';

test('an undo changes nothing unless the node still has the earlier data', async () => {
  const { restore, running, agent } = await clusterWith(claimWith());
  const bringBack = vi.fn(async () => {});
  replace(NodeVolumes.prototype, 'bringBack', bringBack);
  await restore(claimWith());
  const refusal = 'nothing was changed: cannot bring back the earlier data of the claim default/data';
  await expect(undoRestore(running, {})).rejects.toThrow(`${refusal}: node a no longer has it`);
  agent.inspect.mockRejectedValueOnce(new Error('down'));
  await expect(undoRestore(running, {})).rejects.toThrow(`${refusal}: down`);
  replace(NodeVolumes.prototype, 'inspect', async (_: string, id?: string) => ({
    exists: true,
    found: id && `kept/${id}`,
  }));
  await undoRestore(running, {});
  expect(bringBack.mock.calls).toEqual([[expect.stringMatching(/^pvc-1/), 'kept/id']]);
});

test('an undo brings back cluster-wide objects, but not before a later restore has finished', async () => {
  const role = (level: string) => ({ 'ClusterRole r': `metadata: { labels: { level: ${level} } }` });
  const { restore, running, get, client, clock } = await clusterWith(role('old'));
  const all = { selection: { namespaces: 'all' } } as const;
  await restore(role('new'), all);
  const backup = (await readEntry(client))?.at;
  await clock.advance(1000);
  await restore({ 'Pod bad': 'spec: {}' });
  await expect(undoRestore(running, { backup })).rejects.toThrow('the last restore is unfinished');
  await restore({ 'Secret good': '' });
  await undoRestore(running, { backup });
  expect((await get('ClusterRole r')).metadata.labels).toEqual({ level: 'old' });
});
