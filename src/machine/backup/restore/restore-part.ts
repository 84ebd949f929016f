// Restores claims and namespaces into the running cluster.
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { type ClusterVolume, listClusterVolumes } from '../../../node/volumes/exports.ts';
import { type Backup, describeAge, isGood, type StoredVolume } from '../model/backup.ts';
import type { RunningCluster } from '../model/context.ts';
import {
  claimKey,
  isCopy,
  type RestoreRequest,
  type Selection,
  selectedNamespaces,
  type VolumeSource,
} from '../model/request.ts';
import { withoutVolumes } from './left-out.ts';
import { restoreSelection } from './restore.ts';

export type PartOptions = Pick<
  RestoreRequest,
  'toNamespace' | 'toClaim' | 'toNode' | 'overwrite' | 'dryRun' | 'isDataLost'
>;

export const isBound = ({ status }: ClusterVolume['object']): boolean =>
  !!status && 'phase' in status && status.phase === 'Bound';

/** Takes the first of the candidates that has the selection. */
export async function restorePart(
  context: RunningCluster,
  candidates: readonly Backup[],
  selection: Selection,
  options: PartOptions,
): Promise<void> {
  const backup = (await findBackup(context, candidates, selection)) ?? candidates[0];
  if (!backup) throw new Error('there is no backup');
  const good = isGood(backup) ? undefined : candidates.find(isGood);
  if (good)
    context.progress.say(
      `The backup ${backup.name} is incomplete or inconsistent. The last good one is ${good.name}, from ${good.startedAt}.`,
    );
  await restoreFrom(context, backup, backup.volumes, selection, options);
}

async function findBackup(context: RunningCluster, candidates: readonly Backup[], selection: Selection) {
  if (candidates.length === 1) return undefined;
  if ('claim' in selection) {
    const key = claimKey({ ...selection, name: selection.claim });
    return candidates.find(({ volumes }) => volumes.some(({ claim }) => claim === key));
  }
  for (const candidate of candidates) {
    const wanted = new Set(selectedNamespaces(selection));
    for await (const { kind, apiVersion, metadata } of candidate.objects()) {
      const fields = new Fields(metadata);
      // One that was being deleted has lost objects already.
      if (kind === 'Namespace' && apiVersion === 'v1' && !fields.has('deletionTimestamp'))
        wanted.delete(fields.string('name'));
      if (wanted.size === 0) return candidate;
    }
    context.progress.say(`The backup ${candidate.name} lacks the namespace ${[...wanted].join(', ')}.`);
  }
  return undefined;
}

/** The claims that opted out and are restored without data. A retained volume is attached again instead. */
async function emptyClaims(context: RunningCluster, backup: Backup, selection: Selection, options: PartOptions) {
  if (!('namespaces' in selection)) return [];
  const { namespaces } = selection;
  const present = isCopy({ ...options, selection }) ? [] : await listClusterVolumes(context.client);
  const released = present.filter(
    ({ object }) =>
      'persistentVolumeReclaimPolicy' in object.spec &&
      object.spec.persistentVolumeReclaimPolicy === 'Retain' &&
      !isBound(object),
  );
  return backup.leftOut
    .filter(({ directory }) => !released.some((one) => one.directory === directory))
    .map(({ claim }) => claim)
    .filter((claim) => claim && (namespaces === 'all' || namespaces.some((one) => claim.startsWith(`${one}/`))));
}

export async function restoreFrom(
  context: RunningCluster,
  backup: Backup,
  entries: readonly StoredVolume[],
  selection: Selection,
  options: PartOptions,
): Promise<void> {
  const { client, clock, progress, signal = new AbortController().signal } = context;
  const say = (text: string) => progress.say(text);
  const byClaim = new Map(entries.map((entry) => [entry.claim, entry]));
  const volumes: VolumeSource = {
    describe(claim) {
      const entry = byClaim.get(claimKey(claim));
      if (!entry) return { missing: `the backup ${backup.name} has no copy of its volume` };
      return {
        takenAt: entry.takenAt,
        isInconsistent: !entry.isConsistent,
        layout: isImageName(entry.directory) ? 'image' : 'directory',
      };
    },
    async fill(claim, { node, directory, workspace }) {
      const entry = byClaim.get(claimKey(claim));
      if (!entry) throw new Error(`the backup has no data for ${claimKey(claim)}`);
      const kept = await entry.send(context, { node, directory, workspace });
      say(
        `${workspace ? 'Fetched' : 'Restored'} the data of ${claimKey(claim)} on node ${node}, from ${describeAge(entry.takenAt, clock.now())}.`,
      );
      return { kept };
    },
  };
  say(`Using the backup ${backup.name} from ${describeAge(backup.startedAt, clock.now())}.`);
  const empty = await emptyClaims(context, backup, selection, options);
  for (const claim of empty) say(`The claim ${claim} opted out of backups: if it is created, its volume is empty.`);
  const objects = () => withoutVolumes(backup.objects(), new Set(empty));
  const {
    created,
    replaced,
    volumes: filled,
    missing,
  } = await restoreSelection({ ...options, client, access: context, objects, volumes, selection, say, clock, signal });
  if (options.dryRun) return say('Nothing was changed.');
  say(`Restored: ${created.length} objects created, ${replaced.length} replaced, ${filled.length} volumes.`);
  if (missing.length > 0)
    throw new Error(`these claims got no data: ${missing.map(({ claim }) => claimKey(claim)).join(', ')}`);
}
