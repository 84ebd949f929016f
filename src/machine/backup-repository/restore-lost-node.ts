// Restores the volumes of a lost node on other nodes.
import { isSimulated } from '../../kube/api/contracts/simulated-usage.ts';
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { isNodeReady } from '../../kube/api/helpers/node-conditions.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import { type ClusterVolume, listClusterVolumes, reread, titleOf, updateVolume } from '../../node/volumes/exports.ts';
import { commandFor, shellQuote } from '../data-dir/invocation.ts';
import { chooseBackups, shortId } from './catalog.ts';
import { type ClusterContext, listCatalogs } from './context.ts';
import { describeAge } from './describe.ts';
import { describeLeftOut } from './left-out.ts';
import { restoreOn } from './node-access.ts';
import { isBound, type PartOptions, requestFor, restoreFrom } from './restore-part.ts';

/** It replaces no data: what the lost node has stays on its disk. */
export async function restoreLostNode(context: ClusterContext, lost: string, options: PartOptions): Promise<void> {
  const { client, paths, progress, clock } = context;
  const findNode = (name: string) => client.resource(nodes).get('', name).catch(unlessNotFound);
  const node = await findNode(lost);
  if (node && isNodeReady(node))
    throw new Error(
      `node ${lost} is Ready, so its data is newer than any backup. To move it, see "${commandFor(paths, 'volume move --help')}"`,
    );
  const stranded = (await listClusterVolumes(client)).filter((volume) => volume.node === lost);
  if (stranded.length === 0) throw new Error(`node ${lost} has no volumes; see "${commandFor(paths, 'volume list')}"`);
  const [backup] = chooseBackups(await listCatalogs(context), options.backup, context.cluster);
  // By directory: a claim of the same name may have had another volume.
  const entries = backup.volumes.filter(({ directory }) => stranded.some((one) => one.directory === directory));
  const entryOf = ({ directory }: ClusterVolume) => entries.find((one) => one.directory === directory);
  const isClaimed = (volume: ClusterVolume) => isBound(volume.object) && !!entryOf(volume)?.claim;
  const claims = stranded.filter(isClaimed).flatMap(({ owner }) => owner ?? []);
  if (claims.length > 0) await restoreFrom(context, backup, entries, { claims }, { ...options, overwrite: true });
  const others = stranded.filter((volume) => !isClaimed(volume) && entryOf(volume));
  const ready = (await client.resource(nodes).list('')).items.filter((one) => isNodeReady(one) && !isSimulated(one));
  const home = ready.find(({ metadata, spec }) =>
    options.toNode ? metadata.name === options.toNode : !spec.unschedulable,
  );
  for (const volume of others) {
    const entry = entryOf(volume);
    if (!home || !entry) throw new Error(`there is no Ready node for ${titleOf(volume)}; see "kubectl get nodes"`);
    const what = `${titleOf(volume)} on node ${home.metadata.name}, from ${describeAge(entry.takenAt, clock.now())}`;
    if (!options.dryRun) {
      await restoreOn(context, home.metadata.name, volume.directory, requestFor(entry));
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
    throw new Error(`the backup ${shortId(backup.id)} has no copy of ${without.map(titleOf).join(', ')}`);
  if (node && !options.dryRun)
    progress.say(
      `To let their pods start elsewhere, remove the node: ${commandFor(paths, `node retire ${shellQuote(lost)} --no-drain${leftOut.length > 0 ? ' --abandon-volumes' : ''}`)}`,
    );
}
