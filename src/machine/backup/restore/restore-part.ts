// Restores claims and namespaces into the running cluster.
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { type ClusterVolume, listClusterVolumes } from '../../../node/volumes/exports.ts';
import { isGood } from '../model/backup.ts';
import {
  claimKey,
  isCopy,
  type RestoreRequest,
  type Selection,
  selectedNamespaces,
  type VolumeSource,
} from '../model/request.ts';
import { type Catalog, chooseBackups, shortId, type VolumeEntry } from '../repository/catalog.ts';
import { type ClusterContext, listCatalogs } from '../repository/context.ts';
import { describeAge } from '../repository/describe.ts';
import { restoreOn } from '../repository/node-access.ts';
import { objectsOf } from '../repository/read-backup.ts';
import { withoutVolumes } from './left-out.ts';
import { restoreSelection } from './restore.ts';

export type PartOptions = Pick<
  RestoreRequest,
  'toNamespace' | 'toClaim' | 'toNode' | 'overwrite' | 'dryRun' | 'isDataLost'
> & {
  /** The ID, or its start. */
  readonly backup?: string;
};

export const isBound = ({ status }: ClusterVolume['object']): boolean =>
  !!status && 'phase' in status && status.phase === 'Bound';

/** Without an ID, it takes the newest backup that has the selection. */
export async function restorePart(context: ClusterContext, selection: Selection, options: PartOptions): Promise<void> {
  const all = await listCatalogs(context);
  const candidates = chooseBackups(all, options.backup, context);
  const backup = (await findBackup(context, candidates, selection)) ?? candidates[0];
  if (options.backup === undefined && all.some(({ cluster, isExpired }) => !isExpired && cluster !== backup.cluster))
    context.progress.say('The repository also has backups of another cluster, which only --backup ID selects.');
  const good = isGood(backup) ? undefined : candidates.find(isGood);
  if (good)
    context.progress.say(
      `The backup ${shortId(backup.id)} is incomplete or inconsistent. The last good one is ${shortId(good.id)}, from ${good.startedAt}.`,
    );
  await restoreFrom(context, backup, backup.volumes, selection, options);
}

async function findBackup(context: ClusterContext, candidates: readonly Catalog[], selection: Selection) {
  if (candidates.length === 1) return undefined;
  if ('claim' in selection) {
    const key = claimKey({ ...selection, name: selection.claim });
    return candidates.find(({ volumes }) => volumes.some(({ claim }) => claim === key));
  }
  for (const candidate of candidates) {
    const wanted = new Set(selectedNamespaces(selection));
    for await (const { kind, apiVersion, metadata } of objectsOf(context, candidate)) {
      const fields = new Fields(metadata);
      // One that was being deleted has lost objects already.
      if (kind === 'Namespace' && apiVersion === 'v1' && !fields.has('deletionTimestamp'))
        wanted.delete(fields.string('name'));
      if (wanted.size === 0) return candidate;
    }
    context.progress.say(`The backup ${shortId(candidate.id)} lacks the namespace ${[...wanted].join(', ')}.`);
  }
  return undefined;
}

/** The claims that opted out and are restored without data. A retained volume is attached again instead. */
async function emptyClaims(context: ClusterContext, backup: Catalog, selection: Selection, options: PartOptions) {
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
  context: ClusterContext,
  backup: Catalog,
  entries: readonly VolumeEntry[],
  selection: Selection,
  options: PartOptions,
): Promise<void> {
  const { client, clock, progress, signal = new AbortController().signal } = context;
  const say = (text: string) => progress.say(text);
  const byClaim = new Map(entries.map((entry) => [entry.claim, entry]));
  const volumes: VolumeSource = {
    describe(claim) {
      const entry = byClaim.get(claimKey(claim));
      if (!entry) return { missing: `the backup ${shortId(backup.id)} has no copy of its volume` };
      return {
        takenAt: entry.takenAt,
        isInconsistent: !entry.isConsistent,
        layout: isImageName(entry.directory) ? 'image' : 'directory',
      };
    },
    async fill(claim, { node, directory, workspace }) {
      const entry = byClaim.get(claimKey(claim));
      if (!entry) throw new Error(`the backup has no data for ${claimKey(claim)}`);
      const kept = await restoreOn(context, node, directory, entry, workspace);
      say(
        `${workspace ? 'Fetched' : 'Restored'} the data of ${claimKey(claim)} on node ${node}, from ${describeAge(entry.takenAt, clock.now())}.`,
      );
      return { kept };
    },
  };
  say(`Using the backup ${shortId(backup.id)} from ${describeAge(backup.startedAt, clock.now())}.`);
  const empty = await emptyClaims(context, backup, selection, options);
  for (const claim of empty) say(`The claim ${claim} opted out of backups: if it is created, its volume is empty.`);
  const objects = () => withoutVolumes(objectsOf(context, backup), new Set(empty));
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
