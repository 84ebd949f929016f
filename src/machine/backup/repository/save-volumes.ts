// The repository as the destination of a capture.
import type { Saved } from '../../../node/volumes/exports.ts';
import { capture, listClusterState } from '../capture/capture.ts';
import { type Destination, type Member, memberOf } from '../capture/destination.ts';
import { type PlannedVolume, planVolumes } from '../capture/plan-volumes.ts';
import { ageOf } from '../model/backup.ts';
import { type Catalog, type Contents, repositoryOf, soundGeneration, type VolumeEntry } from './catalog.ts';
import type { ClusterContext } from './context.ts';
import { saveAt } from './node-access.ts';
import { withRepair } from './repair.ts';

export interface VolumeRun {
  readonly previous: Promise<readonly Catalog[]>;
  /** The names of the repositories in which damage was found. */
  readonly damaged: readonly string[];
  /** For a volume that could not be read. */
  readonly gap: (directory: string, text: string) => void;
  readonly inconsistent: (text: string) => void;
  readonly warn: (text: string) => void;
  readonly onAdded: (bytes: number) => void;
}

/** The objects are read meanwhile, so a second round saves the volumes that appeared before `objectsSaved`. */
export async function saveVolumes(
  context: ClusterContext,
  run: VolumeRun,
  objectsSaved: Promise<unknown>,
): Promise<Pick<Contents, 'volumes' | 'leftOut'>> {
  const { client, clock, localNodes } = context;
  const copies = Map.groupBy(
    (await run.previous).flatMap(({ volumes }) => volumes),
    ({ directory }) => directory,
  );
  const lastCopy = ({ place }: Member) => copies.get(place.directory)?.[0];
  const homeOf = (member: Member) => ({
    directory: member.place.directory,
    generation: soundGeneration(member.place.directory, lastCopy(member)?.generation, run.damaged),
  });
  const asMember = (one: PlannedVolume) => memberOf(one, localNodes.has(one.volume.node));
  const entries: VolumeEntry[] = [];
  async function round(done: readonly PlannedVolume[], warn: VolumeRun['warn']) {
    const state = await listClusterState(client);
    const plan = planVolumes(state, warn);
    const members: Member[] = [];
    for (const member of plan.planned.map(asMember)) {
      if (done.some(({ volume }) => volume.directory === member.place.directory)) continue;
      const last = lastCopy(member);
      // A snapshot never changes.
      if (member.volume?.kind === 'snapshot' && last && last.generation === homeOf(member).generation)
        entries.push({ ...last, ...member.place });
      else members.push(member);
    }
    await capture(members, {
      ...context,
      ...run,
      cluster: context,
      destination: destinationOf(context, run, (member) => repositoryOf(homeOf(member))),
      nodeNames: state.nodes.map(({ metadata }) => metadata.name),
      otherClaims: plan.otherClaims,
      saved(member, copy, { snapshot, bytes, holes }, changes) {
        entries.push({ ...copy, ...homeOf(member), snapshot, bytes, holes, changes: changes?.snapshot });
        context.progress.say(`Saved ${member.title}.`);
      },
      failed(member, why) {
        // The last copy keeps retention from deleting all of a volume whose node is down.
        const last = lastCopy(member);
        if (last) entries.push({ ...last, ...member.place });
        const rest = last ? `its last copy is ${ageOf(last.takenAt, clock.now())} old` : 'it has no copy';
        run.gap(member.place.directory, `${member.title} (${rest}): ${why}`);
      },
    });
    return plan;
  }
  const { planned } = await round([], run.warn);
  await objectsSaved;
  const { leftOut } = await round(planned, () => {});
  return {
    volumes: entries.sort((a, b) => a.claim.localeCompare(b.claim)),
    leftOut: leftOut.map((one) => asMember(one).place),
  };
}

const destinationOf = (
  context: ClusterContext,
  run: VolumeRun,
  nameOf: (one: Member) => string,
): Destination<Saved> => ({
  // Each has an rclone on this machine.
  parallelNodes: 4,
  prepare: async (member) => void (await context.target.create(await context.target.volume(nameOf(member)))),
  async save(site, member, part) {
    const result = await withRepair(await context.target.volume(nameOf(member)), context, () =>
      saveAt(context, site, member.place.directory, nameOf(member), part),
    );
    run.onAdded(result.saved.addedBytes);
    if (result.warning) run.warn(`${member.title}: ${result.warning}`);
    return result;
  },
});
