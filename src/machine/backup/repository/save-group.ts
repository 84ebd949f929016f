// Saves the volumes that share pods, as they were at one instant.
import { HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { formatDuration } from '../../../kube/schema/scalars/duration.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import {
  type CaptureResult,
  PAUSE_EXPIRED,
  podsUsingOnce,
  reread,
  type SaveResult,
  titleOf,
} from '../../../node/volumes/exports.ts';
import { PAUSE_ANNOTATION } from '../capture/annotations.ts';
import type { PodHooks } from '../capture/hooks.ts';
import type { PlannedVolume } from '../capture/plan-volumes.ts';
import { repositoryOf, type VolumeEntry } from './catalog.ts';
import type { ClusterContext } from './context.ts';
import { type NodeCapture, withCapture } from './node-access.ts';
import { despiteStaleLocks } from './stale-locks.ts';

export interface GroupRun {
  readonly warn: (text: string) => void;
  /** For volumes that are saved, but are not of one instant. */
  readonly inconsistent: (text: string) => void;
  readonly onAdded: (bytes: number) => void;
}

export type Member = PlannedVolume & Pick<VolumeEntry, 'generation'>;

/** Each volume's copy, or why it has none. */
type Outcomes = Map<Member, Omit<VolumeEntry, 'claim' | 'node' | 'isLocal'> | string>;

const nameOf = ({ volume }: Member) => volume.directory;
const repositoryFor = ({ volume: { directory }, generation }: Member) => repositoryOf({ directory, generation });

export const saveGroup = (
  context: ClusterContext,
  run: GroupRun,
  group: readonly Member[],
  hooks: PodHooks,
): Promise<Outcomes> =>
  withCapture(context, group[0]?.volume.node ?? '', (capture) =>
    new GroupSaver(context, run, group, capture).save(hooks),
  );

class GroupSaver {
  readonly #context: ClusterContext;
  readonly #run: GroupRun;
  readonly #capture: NodeCapture;
  /** The volumes that have not failed, with their snapshots so far. */
  readonly #parts: Map<Member, SaveResult[]>;
  readonly #failed = new Map<Member, string>();
  /** The longest that a claim allows, unless one forbids it. */
  readonly #pauseMs: number;

  constructor(context: ClusterContext, run: GroupRun, group: readonly Member[], capture: NodeCapture) {
    this.#context = context;
    this.#run = run;
    this.#capture = capture;
    this.#parts = new Map(group.map((member) => [member, []]));
    const limits = group.map(({ pauseMs }) => pauseMs);
    this.#pauseMs = limits.includes(0) ? 0 : Math.max(...limits);
  }

  async save(hooks: PodHooks): Promise<Outcomes> {
    const { target, progress } = this.#context;
    await this.#forEach(async (member) => {
      await this.#requireInPlace(member);
      await target.create(await target.volume(repositoryFor(member)));
    });
    const { captured, problem, takenAt } = await hooks
      .before(await this.#pods())
      .then(() => this.#readLive())
      .finally(() => hooks.after());
    await this.#forEach(async (member) => {
      if (captured.includes(nameOf(member))) await this.#savePart(member, 'captured');
      await this.#requireInPlace(member);
    });
    const isConsistent = this.#judge(problem);
    const outcomes: Outcomes = new Map(this.#failed);
    for (const [member, [first, second]] of this.#parts) {
      if (!first) throw new Error(`node ${member.volume.node} made no snapshot`);
      const [{ snapshot, bytes }, { volume, generation }] = [first.saved, member];
      outcomes.set(member, {
        directory: volume.directory,
        generation,
        snapshot,
        changes: second?.saved.snapshot,
        bytes,
        takenAt,
        isConsistent,
      });
      progress.say(`Saved ${titleOf(volume)}.`);
    }
    return outcomes;
  }

  /** Everything that reads the volumes themselves, and so belongs between the pods' hooks. */
  async #readLive(): Promise<CaptureResult & { readonly takenAt: string }> {
    const names = () => [...this.#parts.keys()].map(nameOf);
    const saveLive = (isWanted: (name: string) => boolean) =>
      this.#forEach(async (member) => (isWanted(nameOf(member)) ? this.#savePart(member, 'live') : undefined));
    // An image by itself is copied under a freeze of its file system, during which its pods still read.
    const isOneImage = names().length === 1 && names().every(isImageName);
    const problem = isOneImage ? undefined : await this.#capture.begin(names()).then(() => undefined, messageOf);
    await saveLive((name) => !isImageName(name));
    const pods = (await this.#pods()).map(({ metadata }) => metadata.uid ?? '');
    const takenAt = formatTime(this.#context.clock.now());
    const result: CaptureResult =
      isOneImage || problem
        ? { captured: [], problem }
        : await this.#capture.finish({ names: names(), pods, pauseMs: this.#pauseMs });
    await saveLive((name) => isImageName(name) && !result.captured.includes(name));
    return { ...result, takenAt };
  }

  /** Returns whether the volumes that were saved are of one instant, and reports it if not. */
  #judge(problem: string | undefined): boolean {
    // The others have only their earlier copies, which is reported as a gap.
    if (this.#failed.size > 0) return false;
    const parts = [...this.#parts.values()].flat();
    if (!problem || (parts.length === 1 && !parts[0]?.hasChanged)) return true;
    // The claim has asked for a copy without a pause.
    if (this.#pauseMs === 0) return false;
    const limit = formatDuration(BigInt(Math.round(this.#pauseMs * 1e6)));
    const cause =
      problem === PAUSE_EXPIRED
        ? `its pods may be paused for only ${limit}; raise the claim's annotation ${PAUSE_ANNOTATION}, or use the class "sized"`
        : problem;
    for (const { volume } of this.#parts.keys())
      this.#run.inconsistent(`the copy of ${titleOf(volume)} is not crash consistent: ${cause}`);
    return false;
  }

  /** A volume that fails is left out from then on. */
  async #forEach(step: (member: Member) => Promise<void>): Promise<void> {
    for (const member of this.#parts.keys()) {
      await step(member).catch((error: unknown) => {
        this.#context.signal?.throwIfAborted();
        this.#parts.delete(member);
        this.#failed.set(member, messageOf(error));
      });
    }
  }

  async #savePart(member: Member, part: 'live' | 'captured'): Promise<void> {
    const name = repositoryFor(member);
    const result = await despiteStaleLocks(await this.#context.target.volume(name), this.#context, () =>
      this.#capture.save(nameOf(member), name, part),
    );
    this.#run.onAdded(result.saved.addedBytes);
    if (result.warning) this.#run.warn(`${titleOf(member.volume)}: ${result.warning}`);
    this.#parts.get(member)?.push(result);
  }

  /** Asked anew each time, because an upload can take hours. */
  async #pods() {
    const podsUsing = podsUsingOnce(this.#context.client);
    const claimed = [...this.#parts.keys()].filter(({ claim }) => claim);
    return [...new Set((await Promise.all(claimed.map(({ volume }) => podsUsing(volume)))).flat())];
  }

  async #requireInPlace({ volume }: Member): Promise<void> {
    const current = await reread(this.#context.client, volume);
    if (holdOf(current.object) === HOLD_FOR_RESTORE) throw new Error('it is being restored');
    if (current.node !== volume.node) throw new Error('it was moved meanwhile');
  }
}
