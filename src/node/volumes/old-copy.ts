// Once a restore goes to another node, the server no longer waits for pods on the first one, whose replicas would undo it.
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { isNodeReady } from '../../kube/api/helpers/node-conditions.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { type ClusterVolume, titleOf } from './cluster-volumes.ts';
import { type NodeAccess, NodeVolumes } from './transfer/node-volumes.ts';

/** A lost node is Ready in the backup, and stays so for the node monitor's grace period. */
const NOT_READY_MS = 120_000;
const RETRY_MS = 1000;

/**
 * Resolves once the volume's node is down, or says that nothing uses its copy. Pod objects cannot tell, because the
 * restored ones lack the pods that were created after the backup.
 */
export async function requireOldCopyUnused(client: Client, access: NodeAccess, volume: ClusterVolume): Promise<void> {
  const { clock, signal } = access;
  const deadline = clock.now() + NOT_READY_MS;
  for (;;) {
    const node = await client.resource(nodes).get('', volume.node).catch(unlessNotFound);
    if (!node || !isNodeReady(node)) return;
    const answer = await new NodeVolumes(access, volume.node).stat(volume.directory).catch(messageOf);
    if (typeof answer !== 'string') {
      if (!answer.user) return;
      throw new Error(
        `node ${volume.node} is running, and ${titleOf(volume)} is in use there; let the restore finish, as "skiff volume list" shows, and move it then`,
      );
    }
    signal?.throwIfAborted();
    if (clock.now() > deadline)
      throw new Error(
        `node ${volume.node} is Ready but does not answer (${answer}); repair it, or stop it and run the command again once it is NotReady`,
      );
    await clock.sleep(RETRY_MS, signal);
  }
}
