// Sends the volumes that `skiff restore` has left in the server's data directory to their nodes.
import { createReadStream } from 'node:fs';
import { readdir, readFile, rename, stat } from 'node:fs/promises';
import { join, parse } from 'node:path';
import {
  HOLD_ANNOTATION,
  HOLD_FOR_REPLICAS,
  HOLD_FOR_RESTORE,
  holdOf,
  releaseAdvice,
  WAIT_ANNOTATION,
} from '../../kube/api/helpers/local-volumes.ts';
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
import {
  type ClusterVolume,
  listClusterVolumes,
  type PodsUsing,
  podsUsingOnce,
  reread,
  titleOf,
  updateVolume,
} from './cluster-volumes.ts';
import { KEPT_SUFFIX, PENDING_ID_FILE } from './images/volume-directory.ts';
import { openRestored } from './open-restored.ts';
import { describeWait, stopPods, waitingFor } from './stop-pods.ts';
import { NodeVolumes } from './transfer/node-volumes.ts';
import { packTree } from './transfer/tree-stream.ts';

const RETRY_MS = 3000;
/** After a transfer that the node refused, as for lack of space. */
const TRANSFER_RETRY_MS = 60_000;
/** The node has the data; only the hold is left to change. */
const DELIVERED = '.delivered';

export interface DeliveryOptions {
  /** Has each volume under the name of its directory, exported or unpacked. Removed once all are sent and open. */
  readonly dir: string;
  readonly client: Client;
  readonly config: () => ClientConfig;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called with the ID of a node's data, before a delivery replaces that. */
  readonly onReplace: (directory: string, node: string, id: string) => void;
}

export function startVolumeDelivery({ dir, client, config, clock, log, onReplace }: DeliveryOptions): Running {
  const recorder = createEventRecorder({ client, component: 'volume-restore', clock, log });
  const stopped = new AbortController();
  const notBefore = new Map<string, number>();
  const problems = new Map<string, string>();
  const access = () => ({ config: config(), clock, signal: stopped.signal });
  const pendingNames = async () => (await readdir(dir)).filter((name) => name !== PENDING_ID_FILE);

  /** Returns why the volume has to wait. */
  async function send(volume: ClusterVolume, file: string, podsUsing: PodsUsing): Promise<string | undefined> {
    const node = new NodeVolumes(access(), volume.node);
    const { exists, user } = await node.stat(volume.directory);
    const running = await podsUsing(volume);
    // After `skiff volume move`, these would go on with the old copy if their node returned. It may never return.
    const left = running.filter(({ spec, metadata }) => spec.nodeName !== volume.node && !metadata.deletionTimestamp);
    const old = user ? running : left;
    await stopPods(client, old);
    const problem = describeWait(old) ?? (user && waitingFor(user, volume.node));
    if (problem) return problem;
    // A snapshot never changes.
    if (exists && volume.kind === 'snapshot') return undefined;
    const wanted = file.endsWith(KEPT_SUFFIX) ? await readFile(file, 'utf8') : undefined;
    const { id = '', found } = await node.inspect(volume.directory, wanted);
    if (wanted !== undefined && !found) {
      // Waiting does not help, so the volume is left to the user.
      await removeTree(file);
      return `node ${volume.node} cannot find the data from before the restore in volumes/.rollback. Put it in place yourself, or use "skiff restore --missing". ${releaseAdvice(volume.name)}`;
    }
    if (exists) onReplace(volume.directory, volume.node, id);
    const change = found ? node.bringBack(volume.directory, found) : node.import(volume.directory, chunksOf(file, log));
    const kept = await change.catch((error: unknown) => {
      notBefore.set(volume.directory, clock.now() + TRANSFER_RETRY_MS);
      throw error;
    });
    const message = `Restored on node ${volume.node}${kept ? `; the data that it replaced is kept in ${kept}` : ''}`;
    recorder.event(volume.object, 'Normal', 'VolumeRestored', message);
    log.info({ volume: volume.name, node: volume.node, kept }, 'restored a volume');
    return undefined;
  }

  async function deliver(name: string, volume: ClusterVolume, podsUsing: PodsUsing): Promise<string | undefined> {
    const done = join(dir, `${volume.directory}${DELIVERED}`);
    if (!name.endsWith(DELIVERED)) {
      // An encrypted snapshot has no hold yet, nor has an encrypted volume that 0.3.0 restored.
      if (holdOf(volume.object) !== HOLD_FOR_RESTORE)
        await updateVolume(client, volume, { [HOLD_ANNOTATION]: HOLD_FOR_RESTORE });
      if (clock.now() < (notBefore.get(volume.directory) ?? 0)) return problems.get(name);
      const problem = await send(volume, join(dir, name), podsUsing);
      if (problem) return problem;
      if ((await reread(client, volume)).node !== volume.node) return 'it was moved meanwhile';
      await rename(join(dir, name), done);
      fsyncPath(dir);
    }
    const hold = volume.kind === 'volume' ? HOLD_FOR_REPLICAS : null;
    await updateVolume(client, await reread(client, volume), { [HOLD_ANNOTATION]: hold, [WAIT_ANNOTATION]: null });
    await removeTree(done);
    return undefined;
  }

  /** `names` has the entries of `dir` by the volume's directory. */
  async function deliverAll(
    names: ReadonlyMap<string, string>,
    volumes: readonly ClusterVolume[],
    podsUsing: PodsUsing,
  ): Promise<void> {
    for (const volume of volumes) {
      const name = names.get(volume.directory);
      const problem = name && (await deliver(name, volume, podsUsing).catch(messageOf));
      if (!name || !problem || problem === problems.get(name) || stopped.signal.aborted) continue;
      problems.set(name, problem);
      recorder.event(volume.object, 'Warning', 'VolumeRestorePending', problem);
      log.warn(`cannot restore ${titleOf(volume)} yet: ${problem}`);
      // If the volume has changed meanwhile, the event still tells.
      await updateVolume(client, volume, { [WAIT_ANNOTATION]: problem }).catch(() => {});
    }
  }

  let isAllSent = false;
  const sending = new SyncLoop('restored volumes', { clock, log }, async () => {
    const names = new Map((await pendingNames()).map((name) => [parse(name).name, name]));
    const volumes = await listClusterVolumes(client);
    const directories = new Set(volumes.map(({ directory }) => directory));
    // The user has deleted the others since. The backup still has their data.
    for (const [directory, name] of names) if (!directories.has(directory)) await removeTree(join(dir, name));
    const podsUsing = podsUsingOnce(client);
    const byNode = [...Map.groupBy(volumes, ({ node }) => node).values()];
    // A node that is down does not hold up the others.
    await Promise.all(byNode.map((some) => deliverAll(names, some, podsUsing)));
    isAllSent = (await pendingNames()).length === 0;
    opening.trigger();
    return isAllSent ? undefined : RETRY_MS;
  });
  // A loop of its own, because a transfer can take hours.
  const opening = new SyncLoop('holds of restored volumes', { clock, log }, async () => {
    const isLast = isAllSent;
    if (!(await openRestored(client, access())) || !isLast) return RETRY_MS;
    await removeTree(dir);
    return undefined;
  });
  sending.trigger();
  opening.trigger();
  return {
    async stop() {
      stopped.abort();
      await Promise.all([sending.stop(), opening.stop()]);
      await recorder.stop();
    },
  };
}

/** Opens the file only once it is read. */
async function* chunksOf(file: string, log: Logger): AsyncIterable<Buffer> {
  yield* (await stat(file)).isDirectory() ? packTree(file, (text) => log.warn(text)) : createReadStream(file);
}
