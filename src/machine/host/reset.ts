import { join } from 'node:path';
import { NODE_DELETION_COST } from '../../kube/api/contracts/node-deletion.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { PENDING_DIR } from '../../node/volumes/exports.ts';
import { writeOwnership } from '../data-dir/ownership-record.ts';
import { type ClusterPaths, clusterPaths } from '../data-dir/paths.ts';
import { isMember, leaveCluster, readMember } from '../ha/etcd/exports.ts';
import { usesEtcd } from '../state-checks/open-etcd.ts';
import { readStoreRecord } from '../state-checks/store-record.ts';
import { findInstallation, type Installation, localKubeconfig, nodeIdentity } from '../supervisor/installation.ts';
import { removeUnits } from '../supervisor/systemd.ts';
import { type StopOptions, stopInstallation, withInstallation } from './down.ts';
import { removeUserContexts } from './kubeconfig/user-kubeconfig.ts';
import { refuseWorkerDataDir } from './nodes/topology.ts';
import { abbreviate } from './teardown/abbreviate.ts';
import { confirmReset } from './teardown/confirm-reset.ts';
import { describeVolumes, findVolumes, unsentVolumes, volumeDirectories } from './teardown/kept-volumes.ts';
import { removeDataDir } from './teardown/remove-data-dir.ts';
import { allWorkers } from './workers.ts';

export interface ResetOptions extends StopOptions {
  readonly confirmed: boolean;
  readonly force?: boolean;
  readonly deleteVolumes?: boolean;
  /** For tests: stopping a node changes the host's kernel state. */
  readonly stop?: typeof stopInstallation;
}

/**
 * Stops the cluster and deletes everything that Skiff created for it, except backups. Where the cluster lives on in
 * other machines, the pods stop gracefully and the volumes stay.
 */
export async function reset(options: ResetOptions): Promise<void> {
  const paths = clusterPaths(options.dataDir);
  refuseWorkerDataDir(paths);
  const found = findInstallation(paths);
  if (found && !options.confirmed && !(await confirmReset(paths.dataDir, questionFor(found, options))))
    return options.progress.say('Nothing was changed.');
  await withInstallation(options, 'delete', (installation) => deleteInstallation(installation, options));
}

function questionFor(installation: Installation, { deleteVolumes }: ResetOptions): string | undefined {
  const { paths, ownership, components } = installation;
  const hasKept = ownership.keptVolumes !== undefined;
  if (hasKept && components.length === 0 && deleteVolumes) return `Delete the volumes in ${paths.localVolumes}?`;
  if (livesOn(installation))
    return `Delete this machine's part of the cluster in ${paths.dataDir}, ${deleteVolumes ? 'with' : 'except'} its volumes?`;
  return hasKept && !deleteVolumes
    ? `Delete everything in ${paths.dataDir}, except the volumes that an earlier reset kept?`
    : undefined;
}

/** Whether the cluster's objects are also elsewhere. If a record cannot be read, they may be. */
function livesOn({ paths, components }: Installation): boolean {
  if (components.join() === 'agent') return true;
  try {
    return isMember(paths) ? readMember(paths)?.peers.length !== 0 : usesEtcd(readStoreRecord(paths.dataDir) ?? {});
  } catch {
    return true;
  }
}

async function deleteInstallation(installation: Installation, options: ResetOptions): Promise<void> {
  const { paths, ownership, components } = installation;
  const { progress, deleteVolumes = false, force = false, timeoutSeconds } = options;
  // Before this server leaves etcd, and its API with it.
  const named = livesOn(installation) && !deleteVolumes ? [...volumeDirectories(paths), ...unsentVolumes(paths)] : [];
  const known = await findVolumes(localKubeconfig(installation), named);
  const member = components.join() === 'agent' ? '' : await leaveCluster(paths, force, progress);
  // Only now: leaving has updated the list of peers.
  const isPart = livesOn(installation);
  const node = member || (isPart && components.includes('agent') ? nodeIdentity(installation).name : '');
  const waits = isPart || timeoutSeconds !== undefined;
  await (options.stop ?? stopInstallation)(installation, progress, waits ? { timeoutSeconds } : 'skip');
  const keeps = (name: string) => !deleteVolumes && (isPart || (ownership.keptVolumes?.includes(name) ?? false));
  const volumes = volumeDirectories(paths).filter(
    (name) => keeps(name) && !ownership.preexisting.includes(`volumes/${name}`),
  );
  const unsent = keeps(PENDING_DIR) ? unsentVolumes(paths) : [];
  const kept = [...volumes, ...(unsent.length > 0 ? [PENDING_DIR] : [])];
  const record = { ...ownership, keptVolumes: kept.length > 0 ? kept : undefined };
  // Before anything is deleted: a repeated reset could no longer tell that this machine was part of a cluster.
  if (record.keptVolumes) writeOwnership(record);
  const workers = allWorkers(installation);
  for (const { paths } of [...workers, installation]) await removeUnits(paths);
  let kubeconfigProblem: string | undefined;
  try {
    removeUserContexts(paths, ownership, process.env);
  } catch (error) {
    kubeconfigProblem = messageOf(error);
  }
  const left = await progress.step('Data', () => removeDataDir(record));
  const others = node ? workers.map(({ name }) => name) : [];
  if (node)
    progress.say(
      `The node's data is deleted. Unless it was retired, its cluster lists ${[node, ...others].join(', ')} until you delete the Node there. ${NODE_DELETION_COST}`,
    );
  else if (isPart) progress.say("This machine's part of the cluster is deleted.");
  else if (!ownership.keptVolumes || components.length > 0) progress.say('The cluster is deleted.');
  else if (kept.length === 0) progress.say('The volumes are deleted.');
  const lines = [
    ...aboutVolumes(describeVolumes(paths.localVolumes, volumes, known), others, node),
    ...aboutUnsent(describeVolumes(join(paths.localVolumes, PENDING_DIR), unsent, known)),
    ...(kept.length > 0 ? ['A reset with --delete-volumes erases them for good.'] : []),
    ...aboutFiles(paths, left),
  ];
  for (const line of lines) progress.say(line);
  if (kubeconfigProblem)
    throw new Error(`Cannot remove the cluster's context from the kubeconfig: ${kubeconfigProblem}.`);
}

function aboutVolumes(volumes: readonly string[], workers: readonly string[], node: string): string[] {
  if (volumes.length === 0) return [];
  return [
    'Kept these volumes, which claims may still be bound to ("kubectl get pv" shows them):',
    ...volumes,
    'Pods get them back when this machine joins again with the same node name.',
    // A join brings back only the first node.
    ...workers.map(
      (name) => `For those of ${name}, then run on a server: skiff volume move --from ${name} --to ${node}`,
    ),
  ];
}

function aboutUnsent(volumes: readonly string[]): string[] {
  if (volumes.length === 0) return [];
  return [
    'Kept these restored volumes, which have not reached their nodes yet:',
    ...volumes,
    'Their pods wait until this machine joins again as a server, or the backup is restored again.',
  ];
}

function aboutFiles(paths: ClusterPaths, left: readonly string[]): string[] {
  const foreign = left.filter((name) => name !== 'backups' && name !== 'host-paths');
  return [
    ...(left.includes('backups') ? [`Kept the backups in ${paths.backups}.`] : []),
    ...(left.includes('host-paths')
      ? [`Kept what pods stored through hostPath volumes in ${join(paths.dataDir, 'host-paths')}.`]
      : []),
    ...(foreign.length > 0 ? [`Kept what Skiff did not create in ${paths.dataDir}: ${abbreviate(foreign)}.`] : []),
  ];
}
