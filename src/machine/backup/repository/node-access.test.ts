import { expect, test, vi } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { memoryCluster, volumeNamed } from '../../../../test/support/served-cluster.ts';
import { NodeVolumes } from '../../../node/volumes/transfer/node-volumes.ts';
import { restoreOn, saveAt } from './node-access.ts';
import { fakeTarget } from './restic.testing.ts';

const [NAME, SNAPSHOT] = [volumeNamed(1), 'a'.repeat(64)];

async function setUp() {
  const { host, context } = fakeTarget(() => '');
  const { client } = await memoryCluster();
  const cluster = { ...context, client, config: { server: '' }, cluster: '', localNodes: new Set<string>() };
  host.install('rclone', () => '');
  const agent = vi.fn(async (..._: unknown[]) => ({ saved: { snapshot: SNAPSHOT, bytes: 1, addedBytes: 1 } }));
  replace(NodeVolumes.prototype, 'runRestic', agent);
  const { password } = await context.target.volume(`${NAME}.1`);
  return { cluster, agent, password, requests: () => agent.mock.calls.map((args) => args.slice(0, 3)) };
}

test("an agent saves either part with its repository's password, and must name a snapshot", async () => {
  const { cluster, agent, password, requests } = await setUp();
  const save = (part: 'live' | 'captured') =>
    saveAt(cluster, { agent: new NodeVolumes(cluster, 'far'), workspace: 'w' }, NAME, `${NAME}.1`, part);
  for (const part of ['live', 'captured'] as const) expect((await save(part)).saved.snapshot).toBe(SNAPSHOT);
  expect(requests()).toEqual([
    ['backup', NAME, { live: 'w', pods: [''], pauseMs: 0, password }],
    ['backup', NAME, { workspace: 'w', password }],
  ]);
  agent.mockResolvedValue({ saved: { snapshot: 'latest', bytes: 1, addedBytes: 1 } });
  await expect(save('live')).rejects.toThrow('node far named no snapshot');
});

test.each([undefined, 'later'])('an agent restores the data, and then the changes: %s', async (changes) => {
  const { cluster, password, requests } = await setUp();
  const entry = {
    directory: NAME,
    claim: '',
    node: '',
    isLocal: false,
    takenAt: '',
    bytes: 1,
    isConsistent: true,
    snapshot: SNAPSHOT,
    generation: 1,
    changes,
  };
  await restoreOn(cluster, 'far', 'copy', entry, 'w');
  const first = { snapshot: SNAPSHOT, source: NAME, bytes: 1, workspace: 'w', password };
  expect(requests()).toEqual(
    (changes ? [first, { ...first, changes }] : [first]).map((one) => ['restore', 'copy', one]),
  );
});
