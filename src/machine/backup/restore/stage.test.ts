import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { serveNodeVolumes } from '../../../../test/support/node-volumes.ts';
import { realClock as clock } from '../../../lib/async/clock.ts';
import { NodeVolumes } from '../../../node/volumes/transfer/node-volumes.ts';
import { packTree } from '../../../node/volumes/transfer/tree-stream.ts';
import type { VolumeSource } from '../model/request.ts';
import { withStagedVolumes } from './stage.ts';

const directory = 'pvc-00000000-0000-0000-0000-000000000001';
const { signal } = new AbortController();
const metadata = { name: 'one', uid: '', resourceVersion: '', creationTimestamp: '' };
const node = { metadata };
const step = (name: string) => ({ from: { namespace: 'shop', name }, node, layout: 'directory' }) as const;

async function withLiveVolume() {
  const {
    server,
    directories: [own = expect.unreachable()],
  } = await serveNodeVolumes('one');
  const [access, backup] = [{ config: { server }, clock }, scratchDirectory()];
  mkdirSync(own.pathOf(directory));
  writeFileSync(join(own.pathOf(directory), 'state'), 'live');
  writeFileSync(join(backup, 'state'), 'saved');
  const volumes: VolumeSource = {
    describe: () => ({ layout: 'directory' }),
    async fill({ name }, to) {
      if (name === 'damaged') throw new Error('bad pack');
      return {
        kept: await new NodeVolumes(access, to.node).import(
          to.directory,
          packTree(backup, () => {}),
          undefined,
          to.workspace,
        ),
      };
    },
  };
  return {
    request: { volumes, access, signal, say: () => {} },
    stateIn: (dir = own.pathOf(directory)) => readFileSync(join(dir, 'state'), 'utf8'),
    untilClean: () => vi.waitFor(() => expect(readdirSync(own.workPath('nodes', 'one'))).toEqual([]), 10_000),
  };
}

test('staged data replaces the volume only at the switch, which keeps the old data', async () => {
  const { request, stateIn, untilClean } = await withLiveVolume();
  const { kept } = await withStagedVolumes(request, [step('data')], (staged) => {
    expect(stateIn()).toBe('live');
    return staged.fill(step('data').from, { node: 'one', directory, layout: 'directory' }, signal);
  });
  expect([stateIn(), stateIn(kept)]).toEqual(['saved', 'live']);
  await untilClean();
}, 30_000);

test('nothing begins if one copy cannot be read, and the node deletes the others', async () => {
  const { request, stateIn, untilClean } = await withLiveVolume();
  await expect(withStagedVolumes(request, [step('data'), step('damaged')], () => expect.unreachable())).rejects.toThrow(
    'nothing was changed: cannot fetch the data of the claim shop/damaged: bad pack',
  );
  expect(stateIn()).toBe('live');
  await untilClean();
}, 30_000);
