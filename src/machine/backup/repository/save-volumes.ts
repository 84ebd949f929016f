// The volumes' part of a backup.
import { nodes, persistentvolumeclaims, persistentvolumes } from '../../../kube/api/core/v1.gen.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import { humanDuration } from '../../../kube/schema/scalars/duration.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { listClusterVolumes, NodeVolumes, podsUsingOnce, reread, titleOf } from '../../../node/volumes/exports.ts';
import { type Exec, PodHooks } from '../capture/hooks.ts';
import { groupByPods, type PlannedVolume, planVolumes } from '../capture/plan-volumes.ts';
import { type Catalog, type Contents, repositoryOf, type VolumeEntry } from './catalog.ts';
import type { ClusterContext } from './context.ts';
import { type GroupRun, type Member, saveGroup } from './save-group.ts';

/** Each has an rclone on this machine. A node reads one volume at a time. */
const PARALLEL_NODES = 4;

export interface VolumeRun extends GroupRun {
  readonly exec: Exec;
  readonly previous: Promise<readonly Catalog[]>;
  /** The names of the repositories in which damage was found. */
  readonly damaged: readonly string[];
  /** For a volume that could not be read. */
  readonly gap: (text: string) => void;
}

export async function saveVolumes(
  context: ClusterContext,
  run: VolumeRun,
): Promise<Pick<Contents, 'volumes' | 'leftOut'>> {
  const { client, localNodes } = context;
  const state = {
    persistentVolumes: (await client.resource(persistentvolumes).list('')).items,
    volumes: await listClusterVolumes(client),
    claims: (await client.resource(persistentvolumeclaims).list('')).items,
    nodes: (await client.resource(nodes).list('')).items,
  };
  const plan = planVolumes(state, run.warn);
  const byNode = Map.groupBy(plan.planned, ({ volume }) => volume.node);
  const entries: VolumeEntry[] = [];
  // Every node's work must have ended, with its hooks, before a failure is passed on.
  const failures: unknown[] = [];
  const saveAll = async ([node, planned]: [string, PlannedVolume[]]) => {
    const exists = state.nodes.some(({ metadata }) => metadata.name === node);
    await saveNode(context, run, planned, exists, entries).catch((error: unknown) => failures.push(error));
  };
  await inParallel(byNode, saveAll, PARALLEL_NODES);
  if (failures.length > 0) throw failures[0];
  return {
    volumes: entries.sort((a, b) => a.claim.localeCompare(b.claim)),
    leftOut: plan.leftOut.map(({ claim, volume: { directory, node } }) => ({
      directory,
      claim,
      node,
      isLocal: localNodes.has(node),
    })),
  };
}

async function saveNode(
  context: ClusterContext,
  run: VolumeRun,
  planned: readonly PlannedVolume[],
  exists: boolean,
  entries: VolumeEntry[],
) {
  const { client, signal, clock, localNodes } = context;
  const hooks = new PodHooks(run.exec, run.warn, clock);
  const unreachable = exists ? await whyUnreachable(context, planned[0]) : 'its node no longer exists';
  const copies = Map.groupBy(
    (await run.previous).flatMap(({ volumes }) => volumes),
    ({ directory }) => directory,
  );
  const lastCopy = ({ volume }: PlannedVolume) => copies.get(volume.directory)?.[0];
  const placeOf = ({ claim, volume: { node } }: PlannedVolume) => ({ claim, node, isLocal: localNodes.has(node) });
  const [users, podsUsing] = [new Map<Member, string[]>(), podsUsingOnce(client)];
  for (const one of planned) {
    const { volume, claim } = one;
    const last = lastCopy(one);
    // restic trusts its index, so a new snapshot in a damaged repository would refer to the damaged data.
    let generation = last?.generation;
    while (run.damaged.includes(repositoryOf({ directory: volume.directory, generation })))
      generation = (generation ?? 0) + 1;
    // A snapshot never changes.
    if (volume.kind === 'snapshot' && last && last.generation === generation)
      entries.push({ ...last, ...placeOf(one) });
    else
      users.set(
        { ...one, generation },
        (claim ? await podsUsing(volume) : []).map(({ metadata }) => metadata.uid ?? ''),
      );
  }
  for (const group of groupByPods(users)) {
    const failAll = (error: unknown) => new Map(group.map((member) => [member, messageOf(error)]));
    const outcomes = unreachable ? failAll(unreachable) : await saveGroup(context, run, group, hooks).catch(failAll);
    signal?.throwIfAborted();
    for (const [member, outcome] of outcomes) {
      // The last copy keeps retention from deleting all of a volume whose node is down.
      const copy = typeof outcome === 'string' ? lastCopy(member) : outcome;
      if (typeof outcome === 'string') {
        if (await reread(client, member.volume).then(() => false, isNotFound)) continue;
        const age = copy && humanDuration(Math.max(0, clock.now() - Date.parse(copy.takenAt)));
        run.gap(`${titleOf(member.volume)} (${age ? `its last copy is ${age} old` : 'it has no copy'}): ${outcome}`);
      }
      if (copy) entries.push({ ...copy, ...placeOf(member) });
    }
  }
}

/** Asked once, so that a dead node costs one timeout and no pod's hook. */
async function whyUnreachable(context: ClusterContext, first: PlannedVolume | undefined): Promise<string | undefined> {
  if (!first || context.localNodes.has(first.volume.node)) return undefined;
  return new NodeVolumes(context, first.volume.node).stat(first.volume.directory).then(() => undefined, messageOf);
}
