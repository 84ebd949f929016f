// Restores the volumes that have no data: those of lost nodes, and those that their node lacks.
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import { type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import { holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import {
  type ClusterVolume,
  listClusterVolumes,
  NodeVolumes,
  reread,
  titleOf,
  updateVolume,
} from '../../../node/volumes/exports.ts';
import { commandFor, shellQuote } from '../../data-dir/invocation.ts';
import { type Backup, describeAge } from '../model/backup.ts';
import type { RunningCluster } from '../model/context.ts';
import { describeLeftOut } from './left-out.ts';
import { isBeingFilled } from './plan-claims.ts';
import { isBound, type PartOptions, restoreFrom } from './restore-part.ts';

async function lacksData(context: RunningCluster, volume: ClusterVolume, node: Node | undefined): Promise<boolean> {
  if (node && isSimulated(node)) return false;
  if (!node || !isNodeReady(node)) return true;
  // Another command has the data on its way.
  if (holdOf(volume.object) && !isBeingFilled(volume.object)) return false;
  return !(await new NodeVolumes(context, volume.node).stat(volume.directory)).exists;
}

/** On all nodes, or only on `lost`. It replaces no data: what a lost node has stays on its disk. */
export async function restoreMissing(
  context: RunningCluster,
  candidates: readonly Backup[],
  lost: string | undefined,
  options: PartOptions,
): Promise<void> {
  const { client, paths, progress, clock } = context;
  const { items: all } = await client.resource(nodes).list('');
  const volumes = (await listClusterVolumes(client)).filter(({ node }) => node === (lost ?? node));
  const stranded: ClusterVolume[] = [];
  for (const volume of volumes) {
    const node = all.find(({ metadata }) => metadata.name === volume.node);
    if (await lacksData(context, volume, node)) stranded.push(volume);
  }
  if (stranded.length === 0) {
    if (lost === undefined) return progress.say('No volume lacks its data.');
    throw new Error(
      volumes.length === 0
        ? `node ${lost} has no volumes; see "${commandFor(paths, 'volume list')}"`
        : `node ${lost} is Ready and has its data, which is newer than any backup. To move it, see "${commandFor(paths, 'volume move --help')}"`,
    );
  }
  const [backup] = candidates;
  if (!backup) throw new Error('there is no backup');
  // By directory: a claim of the same name may have had another volume.
  const entries = backup.volumes.filter(({ directory }) => stranded.some((one) => one.directory === directory));
  const entryOf = ({ directory }: ClusterVolume) => entries.find((one) => one.directory === directory);
  const isClaimed = (volume: ClusterVolume) => isBound(volume.object) && !!entryOf(volume)?.claim;
  const claims = stranded.filter(isClaimed).flatMap(({ owner }) => owner ?? []);
  if (claims.length > 0)
    await restoreFrom(context, backup, entries, { claims }, { ...options, overwrite: true, isDataLost: true });
  const others = stranded.filter((volume) => !isClaimed(volume) && entryOf(volume));
  const ready = all.filter((one) => isNodeReady(one) && !isSimulated(one));
  for (const volume of others) {
    const entry = entryOf(volume);
    const home =
      ready.find(({ metadata }) => metadata.name === (options.toNode ?? volume.node)) ??
      ready.find(({ spec }) => !options.toNode && !spec.unschedulable);
    if (!home || !entry) throw new Error(`there is no Ready node for ${titleOf(volume)}; see "kubectl get nodes"`);
    const what = `${titleOf(volume)} on node ${home.metadata.name}, from ${describeAge(entry.takenAt, clock.now())}`;
    if (!options.dryRun) {
      await entry.send(context, { node: home.metadata.name, directory: volume.directory });
      await updateVolume(client, await reread(client, volume), {}, home);
    }
    progress.say(`${options.dryRun ? 'Would restore' : 'Restored'} ${what}.`);
  }
  const leftOut = backup.leftOut.filter(({ directory }) => stranded.some((one) => one.directory === directory));
  for (const volume of leftOut) progress.say(describeLeftOut(volume));
  const without = stranded.filter(
    (one) => !entryOf(one) && !leftOut.some(({ directory }) => directory === one.directory),
  );
  if (without.length > 0)
    throw new Error(`the backup ${backup.name} has no copy of ${without.map(titleOf).join(', ')}`);
  if (options.dryRun) return;
  const down = all.filter((one) => !isNodeReady(one) && stranded.some(({ node }) => node === one.metadata.name));
  for (const { metadata } of down) {
    const abandon = leftOut.some(({ node }) => node === metadata.name) ? ' --abandon-volumes' : '';
    const retire = commandFor(paths, `node retire ${shellQuote(metadata.name)} --no-drain${abandon}`);
    progress.say(`To let their pods start elsewhere, remove the node: ${retire}`);
  }
}
