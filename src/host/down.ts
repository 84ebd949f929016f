import { existsSync } from 'node:fs';
import { unlessErrno } from '../data-dir/files.ts';
import { commandFor } from '../data-dir/invocation.ts';
import { withLock } from '../data-dir/lock.ts';
import { noClusterCause } from '../data-dir/no-cluster.ts';
import { claimDataDir } from '../data-dir/ownership.ts';
import { readOwnership, writeOwnership } from '../data-dir/ownership-record.ts';
import { type ClusterPaths, clusterPaths } from '../data-dir/paths.ts';
import { removeRuntimeDirs, requireOwnInstance } from '../data-dir/run-dir.ts';
import { leaveCluster, stopMember } from '../etcd/lifecycle.ts';
import { areKernelNamesLocked } from '../network/name-lock.ts';
import { findInstallation, type Installation, nodeIdentity, startCommand } from '../supervisor/installation.ts';
import { stopComponent } from '../supervisor/supervision.ts';
import { hasUnit, removeUnits } from '../supervisor/systemd.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import { removeTree } from '../utils/fs/remove-tree.ts';
import type { Progress } from '../utils/progress.ts';
import { removeUserContexts } from './kubeconfig/user-kubeconfig.ts';
import { removeNodeNetwork } from './nodes/network.ts';
import { refuseWorkerDataDir } from './nodes/topology.ts';
import { confirmReset } from './teardown/confirm-reset.ts';
import { firstNodeNetwork, tearDownNode } from './teardown/node-teardown.ts';
import { removeDataDir } from './teardown/remove-data-dir.ts';
import { allWorkers, stopWorker } from './workers.ts';

const MAX_LISTED_NAMES = 10;

export interface StopOptions {
  readonly dataDir: string;
  readonly progress: Progress;
}

/** Stops the cluster and leaves nothing of it running, mounted or configured in the kernel. Its data stays. */
export async function down(options: StopOptions): Promise<void> {
  const { progress } = options;
  await withInstallation(options, 'stop', async (installation) => {
    const { paths, components } = installation;
    await stopInstallation(installation, progress);
    progress.say(`Stopped; the data is kept. To start again: ${startCommand(installation)}`);
    if (components.some((component) => hasUnit(paths, component))) warnStartsAtBoot(paths, progress);
  });
}

const warnStartsAtBoot = (paths: ClusterPaths, progress: Progress) =>
  progress.say(`It still starts at boot. To turn that off: ${commandFor(paths, 'service uninstall')}`);

/** Stops the cluster and deletes everything that Skiff created for it, except backups. */
export async function reset(
  options: StopOptions & { readonly confirmed: boolean; readonly force?: boolean },
): Promise<void> {
  const { progress } = options;
  const paths = clusterPaths(options.dataDir);
  refuseWorkerDataDir(paths);
  if (findInstallation(paths) && !options.confirmed && !(await confirmReset(paths.dataDir))) {
    progress.say('Nothing was changed.');
    return;
  }
  await withInstallation(options, 'delete', async (installation) => {
    const { ownership, components } = installation;
    const node =
      components.join() === 'agent'
        ? nodeIdentity(installation).name
        : await leaveCluster(paths, options.force ?? false, progress);
    await stopInstallation(installation, progress);
    for (const node of [...allWorkers(installation), installation]) await removeUnits(node.paths);
    let kubeconfigProblem: string | undefined;
    try {
      removeUserContexts(paths, ownership, process.env);
    } catch (error) {
      kubeconfigProblem = messageOf(error);
    }
    const kept = await progress.step('Data', () => removeDataDir(ownership));
    progress.say(
      node
        ? `The node's data is deleted. To remove it from its cluster: kubectl delete node ${node}`
        : 'The cluster is deleted.',
    );
    if (kept.includes('backups')) progress.say(`Kept the backups in ${paths.backups}.`);
    const foreign = kept.filter((name) => name !== 'backups');
    if (foreign.length > 0) progress.say(`Kept what Skiff did not create in ${paths.dataDir}: ${abbreviate(foreign)}.`);
    if (kubeconfigProblem)
      throw new Error(`Cannot remove the cluster's context from the kubeconfig: ${kubeconfigProblem}.`);
  });
}

function abbreviate(names: readonly string[]): string {
  const more = names.length - MAX_LISTED_NAMES;
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** An agent that failed half-way through its first start may have changed the host too. */
const hadAgent = ({ components, paths, ownership }: Installation) =>
  components.includes('agent') || (existsSync(paths.agentDir) && !ownership.preexisting.includes('agent'));

async function withInstallation(
  options: StopOptions,
  verb: 'stop' | 'delete',
  work: (installation: Installation) => Promise<void>,
): Promise<void> {
  const paths = clusterPaths(options.dataDir);
  refuseWorkerDataDir(paths);
  const lockedWork = async () => {
    const installation = findInstallation(paths);
    if (!installation) return false;
    if (hadAgent(installation) && process.getuid?.() !== 0)
      throw new ConfigurationError('Stopping containers needs root: try again with sudo.');
    requireOwnInstance(paths);
    // Record ownership first: without a record, the instance name comes from a file that teardown rewrites.
    if (!readOwnership(paths.dataDir)) unlessErrno(['ENOSPC', 'EROFS'], () => writeOwnership(installation.ownership));
    await work(installation);
    return true;
  };
  const exists = findInstallation(paths) !== undefined;
  if (exists && process.platform !== 'linux')
    throw new ConfigurationError(
      `This command needs Linux. Stop "skiff server" with Ctrl-C; its data is in ${paths.dataDir}.`,
    );
  if (!exists && existsSync(paths.runDir) && process.getuid?.() === 0)
    return stopWithoutData(paths, verb, options.progress);
  const done = exists && (await withLock(paths.dataDir, options.progress, lockedWork))?.result;
  if (!done) options.progress.say(noClusterCause(paths, `nothing to ${verb}`));
}

/** The data directory was deleted under a running cluster. The run directory still identifies what to stop. */
async function stopWithoutData(paths: ClusterPaths, verb: 'stop' | 'delete', progress: Progress): Promise<void> {
  requireOwnInstance(paths);
  const ownership = claimDataDir(paths, 'agent');
  await withLock(paths.dataDir, progress, async () => {
    await stopInstallation(
      { paths, ownership, settings: undefined, components: ['server', 'agent'], launches: {} },
      progress,
    );
    // Remove the units only on reset: the data may merely be on an unmounted disk.
    if (verb === 'delete') await removeUnits(paths);
    await removeDataDir(ownership);
  });
  progress.say(`Stopped a cluster whose data in ${paths.dataDir} had been deleted.`);
  if (hasUnit(paths, 'server') || hasUnit(paths, 'agent')) warnStartsAtBoot(paths, progress);
}

export async function stopInstallation(installation: Installation, progress: Progress): Promise<void> {
  const { paths, ownership, components } = installation;
  const workers = allWorkers(installation);
  try {
    if (hadAgent(installation)) {
      const agents = [installation, ...workers].map((node) => () => stopComponent(node.paths, 'agent'));
      await progress.step(workers.length > 0 ? 'Node agents' : 'Node agent', () => runAll(agents));
      await progress.step('Containers and network', async () => {
        const network = await firstNodeNetwork(paths);
        // Concurrently, so that the containers' grace periods overlap.
        await runAll([
          () => tearDownNode(paths, ownership, network),
          ...workers.map((node) => () => stopWorker(node)),
        ]).finally(() => network === 'own' && removeNodeNetwork(paths));
        removeRuntimeDirs(paths);
      });
      if (await areKernelNamesLocked(paths.clusterId))
        progress.say('Kept the interfaces and nftables tables: another Skiff agent with the same name uses them.');
    }
  } finally {
    if (components.join() !== 'agent') await progress.step('Control plane', () => stopComponent(paths, 'server'));
    await stopMember(paths, progress);
  }
  if (existsSync(paths.runDir)) await removeTree(paths.runDir);
}

/** Lets every task finish before it throws the first failure. */
async function runAll(tasks: readonly (() => Promise<void>)[]): Promise<void> {
  for (const result of await Promise.allSettled(tasks.map((task) => task())))
    if (result.status === 'rejected') throw result.reason;
}
