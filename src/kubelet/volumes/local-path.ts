import { chmod, lstat, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type Node, nodes } from '../../api/core/v1.gen.ts';
import { isNotFound } from '../../api/errors.ts';
import { isUnanswered, orderAnnotation, ordersOf } from '../../api/local-path-orders.ts';
import type { Client } from '../../client/client.ts';
import { runController } from '../../client/controller.ts';
import type { Informer } from '../../client/informer.ts';
import { WorkQueue } from '../../client/work-queue.ts';
import type { Clock } from '../../utils/clock.ts';
import { ignoreErrno } from '../../utils/errno.ts';
import type { Logger } from '../../utils/log.ts';
import { makeDirectory } from '../../utils/make-directory.ts';
import { removeTree } from '../../utils/remove-tree.ts';
import type { Mounter } from './util/mounter.ts';

/** Where a node keeps volumes that are directories. */
export interface LocalPathStorage {
  /** Makes the directory of a volume, or finds it there; answers with its path. */
  create(volume: string): Promise<string>;
  /** Deletes it with all that is in it; one that is not there is no error. */
  remove(volume: string): Promise<void>;
  /** Leaves a directory that has data or is a mount point. */
  removeIfEmpty(volume: string): Promise<void>;
}

/** Only what the provisioner could have named: nothing else in the directory, or out of it, can be meant. */
const VOLUME_NAME = /^pvc-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Directories in `dir`, one a volume. */
export function localPathStorage(dir: string, mounter: Pick<Mounter, 'mountsBelow'>): LocalPathStorage {
  const pathOf = (volume: string): string => {
    if (!VOLUME_NAME.test(volume)) throw new Error(`${volume} is not a valid local-path volume name`);
    return join(dir, volume);
  };
  return {
    async create(volume) {
      const path = pathOf(volume);
      await makeDirectory(path);
      if ((await lstat(path)).isSymbolicLink()) throw new Error(`cannot create volume ${path}: it is a symlink`);
      // Whichever user a container runs as may write.
      await chmod(path, 0o777);
      return path;
    },
    async remove(volume) {
      const path = pathOf(volume);
      const mounts = await mounter.mountsBelow(path);
      if (mounts.length > 0) throw new Error(`cannot delete ${path}: still mounted: ${mounts.join(', ')}`);
      await removeTree(path);
    },
    async removeIfEmpty(volume) {
      if (VOLUME_NAME.test(volume))
        await rmdir(pathOf(volume)).catch(ignoreErrno('ENOENT', 'ENOTEMPTY', 'ENOTDIR', 'EBUSY'));
    },
  };
}

export interface LocalPathAgentOptions {
  readonly client: Client;
  readonly nodes: Informer<Node>;
  /** Whether the agent speaks for a node. */
  readonly isOwn: (nodeName: string) => boolean;
  readonly storage: LocalPathStorage;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Does what the local-path provisioner asks of nodes: see `local-path-orders.ts`. */
export function startLocalPathAgent(options: LocalPathAgentOptions): { stop(): Promise<void> } {
  const { client, isOwn, storage, clock, log } = options;
  const queue = new WorkQueue({ name: 'local-path', clock });
  const check = (node: Node) => {
    const { name } = node.metadata;
    if (!isOwn(name)) return;
    for (const [volume, order] of ordersOf(node)) if (isUnanswered(order)) queue.add(`${name}/${volume}`);
  };
  const removeHandler = options.nodes.addHandler({ onAdd: check, onUpdate: (_, node) => check(node) });
  const controller = runController({
    name: 'local-path',
    queue,
    workers: 4,
    log,
    async reconcile(key) {
      const [nodeName = '', volume = ''] = key.split('/');
      try {
        // The informer may show what was asked long ago, and data is at stake.
        const order = ordersOf(await client.resource(nodes).get('', nodeName)).get(volume);
        if (!isUnanswered(order)) return;
        if (order === 'delete') await storage.remove(volume);
        if (order === 'cancel') await storage.removeIfEmpty(volume);
        const answer = order === 'create' ? await storage.create(volume) : 'deleted';
        const path = `/metadata/annotations/${orderAnnotation(volume).replaceAll('/', '~1')}`;
        await client.resource(nodes).patch('', nodeName, {
          type: 'json',
          operations: [
            { op: 'test', path, value: order },
            { op: 'replace', path, value: answer },
          ],
        });
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    },
  });
  return {
    async stop() {
      removeHandler();
      await controller.stop();
    },
  };
}
