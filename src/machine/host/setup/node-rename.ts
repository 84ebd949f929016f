// The first node of a server's machine gets another name. Its local volumes stay where they are, and follow it.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { Progress } from '../../../lib/progress.ts';
import { listClusterVolumes, reread, titleOf, updateVolume } from '../../../node/volumes/exports.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { type ClusterSettings, readProvenFlags, readSettings, storeSettings } from '../../data-dir/settings.ts';
import { withClient } from '../../pki/connect.ts';
import { volumesOn } from '../retire/volumes.ts';

const API_TIMEOUT_MS = 120_000;

const findNode = (client: Client, name: string) => client.resource(nodes).get('', name).catch(unlessNotFound);

/** Throws a ConfigurationError if the name is taken, or a volume could not follow. */
export async function requireRenamable(paths: ClusterPaths, stored: ClusterSettings, { nodeName }: ClusterSettings) {
  if (nodeName === stored.nodeName) return;
  await withClient(paths.adminKubeconfig, async (client) => {
    if (nodeName !== stored.formerNodeName && (await findNode(client, nodeName)))
      throw new ConfigurationError(`--node-name ${nodeName}: the cluster has a Node of that name. Choose another.`);
    const old = await findNode(client, stored.nodeName);
    const bound = old && (await volumesOn(client, [old])).find(({ isMovable }) => !isMovable);
    if (bound)
      throw new ConfigurationError(
        `The node keeps its name, because ${bound.title} is bound to it. First change that volume's nodeAffinity to allow ${nodeName} too.`,
      );
  });
}

/**
 * Gives the running node the volumes of the Node that it was. With `replaces`, it also gets that Node's labels and
 * taints, and that Node is deleted, so that its pods are replaced at once. Safe to repeat.
 */
export async function succeedFormerNode(paths: ClusterPaths, progress: Progress, replaces = false): Promise<void> {
  const settings = readSettings(paths.dataDir);
  const former = settings?.formerNodeName;
  if (!settings || !former) return;
  const succeed = async (client: Client) => {
    const node = await client.resource(nodes).get('', settings.nodeName);
    for (const volume of await listClusterVolumes(client)) {
      if (volume.node !== former || !existsSync(join(paths.localVolumes, volume.directory))) continue;
      await retryOnConflict(async () => updateVolume(client, await reread(client, volume), {}, node));
      progress.say(`Node ${settings.nodeName} has ${titleOf(volume)} now.`);
    }
    const old = await findNode(client, former);
    if (!old) return;
    for (const { title } of await volumesOn(client, [old]))
      progress.say(`Warning: ${title} is still bound to the Node ${former}, and no pod can use it.`);
    if (!replaces) return progress.say(`The Node ${former} stays, with its pods, until you delete it.`);
    await retryOnConflict(async () =>
      client.resource(nodes).update(inheriting(await client.resource(nodes).get('', settings.nodeName), old)),
    );
    await client.resource(nodes).delete('', former).catch(unlessNotFound);
  };
  await withClient(paths.adminKubeconfig, succeed, API_TIMEOUT_MS);
  storeSettings(paths.dataDir, { ...settings, formerNodeName: undefined }, readProvenFlags(paths.dataDir));
}

/** `node` with what an administrator has set on `old`. */
export function inheriting(node: Node, old: Node): Node {
  const own = node.spec.taints ?? [];
  const taints = (old.spec.taints ?? []).filter(
    ({ key, effect }) =>
      !key.startsWith('node.kubernetes.io/') && !own.some((one) => one.key === key && one.effect === effect),
  );
  return {
    ...node,
    metadata: { ...node.metadata, labels: { ...old.metadata.labels, ...node.metadata.labels } },
    spec: { ...node.spec, taints: [...own, ...taints], ...(old.spec.unschedulable && { unschedulable: true }) },
  };
}
