// Sends the volumes that `skiff restore` has left in the server's data directory to their nodes.
import { createReadStream } from 'node:fs';
import { readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { HOLD_ANNOTATION, HOLD_FOR_RESTORE, holdOf } from '../../kube/api/helpers/local-volumes.ts';
import type { Client } from '../../kube/client/client.ts';
import type { ClientConfig } from '../../kube/client/http/config.ts';
import { createEventRecorder } from '../../kube/client/recorder.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { Running } from '../../kube/component-base/component.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { fsyncPath } from '../../lib/fs/fsync.ts';
import { removeTree } from '../../lib/fs/remove-tree.ts';
import type { Logger } from '../../lib/log.ts';
import { type ClusterVolume, listClusterVolumes, podsUsing, reread, titleOf, updateVolume } from './cluster-volumes.ts';
import { PENDING_ID_FILE } from './images/volume-directory.ts';
import { isBare, stopPods } from './stop-pods.ts';
import { NodeVolumes } from './transfer/node-volumes.ts';
import { packTree } from './transfer/tree-stream.ts';

const RETRY_MS = 3000;
/** After a transfer that the node refused, as for lack of space. */
const TRANSFER_RETRY_MS = 60_000;
/** The node has the data; only the hold is left to remove. */
const DELIVERED = '.delivered';

/** The volumes that still have their old data, by the namespace of their claims. */
type Unsent = ReadonlyMap<string | undefined, readonly ClusterVolume[]>;

export interface DeliveryOptions {
  /** Has each volume under the name of its directory, exported or unpacked. Removed once all are sent. */
  readonly dir: string;
  readonly client: Client;
  readonly config: () => ClientConfig;
  readonly clock: Clock;
  readonly log: Logger;
}

export function startVolumeDelivery({ dir, client, config, clock, log }: DeliveryOptions): Running {
  const recorder = createEventRecorder({ client, component: 'volume-restore', clock, log });
  const stopped = new AbortController();
  const notBefore = new Map<string, number>();
  const problems = new Map<string, string>();
  /**
   * By directory: whether a pod used the old data when its node was last asked. A node that is down and a pod without a
   * controller do not count, since they could hold up the others for ever.
   */
  const inUse = new Map<string, boolean>();

  /** Returns why the volume has to wait. */
  async function send(volume: ClusterVolume, file: string): Promise<string | undefined> {
    const node = new NodeVolumes({ config: config(), clock, signal: stopped.signal }, volume.node);
    const { exists, user } = await node.stat(volume.directory).catch((error: unknown) => {
      inUse.set(volume.directory, false);
      throw error;
    });
    inUse.set(volume.directory, user !== undefined && !(await podsUsing(client, volume)).some(isBare));
    if (user) return stopPods(client, volume, user);
    // A snapshot never changes.
    if (exists && volume.kind === 'snapshot') return undefined;
    const kept = await node.import(volume.directory, chunksOf(file, log)).catch((error: unknown) => {
      notBefore.set(volume.directory, clock.now() + TRANSFER_RETRY_MS);
      throw error;
    });
    const message = `Restored on node ${volume.node}${kept ? `; the data that it replaced is kept in ${kept}` : ''}`;
    recorder.event(volume.object, 'Normal', 'VolumeRestored', message);
    log.info({ volume: volume.name, node: volume.node, kept }, 'restored a volume');
    return undefined;
  }

  async function deliver(name: string, volume: ClusterVolume, unsent: Unsent): Promise<string | undefined> {
    const done = join(dir, `${volume.directory}${DELIVERED}`);
    if (!name.endsWith(DELIVERED)) {
      // The restore cannot set the hold in an encrypted object.
      if (holdOf(volume.object) !== HOLD_FOR_RESTORE)
        await updateVolume(client, volume, { [HOLD_ANNOTATION]: HOLD_FOR_RESTORE });
      if (clock.now() < (notBefore.get(name) ?? 0)) return problems.get(name);
      const problem = await send(volume, join(dir, name));
      if (problem) return problem;
      if ((await reread(client, volume)).node !== volume.node) return 'it was moved meanwhile';
      await rename(join(dir, name), done);
      fsyncPath(dir);
    }
    // A restored replica would catch up from one that still runs, which undoes the restore.
    const other = unsent.get(volume.owner?.namespace)?.find(({ directory }) => inUse.get(directory) !== false);
    if (other && !inUse.has(other.directory)) return undefined;
    if (other) return `it stays closed until no pod uses the old data of ${titleOf(other)}`;
    await updateVolume(client, await reread(client, volume), { [HOLD_ANNOTATION]: null });
    await removeTree(done);
    return undefined;
  }

  async function deliverAll(
    names: readonly string[],
    volumes: readonly ClusterVolume[],
    unsent: Unsent,
  ): Promise<void> {
    for (const volume of volumes) {
      const name = names.find((one) => one.startsWith(volume.directory));
      const problem = name && (await deliver(name, volume, unsent).catch(messageOf));
      if (!name || !problem || problem === problems.get(name) || stopped.signal.aborted) continue;
      problems.set(name, problem);
      recorder.event(volume.object, 'Warning', 'VolumeRestorePending', problem);
      log.warn(`cannot restore ${titleOf(volume)} yet: ${problem}`);
    }
  }

  const loop = new SyncLoop('restored volumes', { clock, log }, async () => {
    const names = (await readdir(dir)).filter((name) => name !== PENDING_ID_FILE);
    if (names.length === 0) {
      await removeTree(dir);
      return undefined;
    }
    const volumes = await listClusterVolumes(client);
    // The user has deleted the others since. The backup still has their data.
    for (const name of names)
      if (!volumes.some(({ directory }) => name.startsWith(directory))) await removeTree(join(dir, name));
    const waiting = names.filter((name) => !name.endsWith(DELIVERED));
    const unsent = Map.groupBy(
      volumes.filter(({ kind, directory }) => kind === 'volume' && waiting.some((name) => name.startsWith(directory))),
      ({ owner }) => owner?.namespace,
    );
    // A node that is down does not hold up the others.
    await Promise.all(
      [...Map.groupBy(volumes, ({ node }) => node).values()].map((some) => deliverAll(names, some, unsent)),
    );
    return RETRY_MS;
  });
  loop.trigger();
  return {
    async stop() {
      stopped.abort();
      await loop.stop();
      await recorder.stop();
    },
  };
}

/** Opens the file only once it is read. */
async function* chunksOf(file: string, log: Logger): AsyncIterable<Buffer> {
  yield* (await stat(file)).isDirectory() ? packTree(file, (text) => log.warn(text)) : createReadStream(file);
}
