import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { compareKeys } from '../../../control-plane/store/keys.ts';
import { importFile } from '../../../control-plane/store/lmdb/build.ts';
import type { RestoredRecord } from '../../../control-plane/store/snapshot.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { PENDING_DIR } from '../../../node/volumes/exports.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import { withLock } from '../../data-dir/lock.ts';
import { claimDataDir } from '../../data-dir/ownership.ts';
import type { OwnershipRecord } from '../../data-dir/ownership-record.ts';
import { type ClusterPaths, clusterPaths } from '../../data-dir/paths.ts';
import { LAST_RESTORE_KEY, PENDING_VOLUMES_KEY } from '../../state-checks/keys.ts';
import { usesEtcd } from '../../state-checks/open-etcd.ts';
import { findInstallation, startCommand } from '../../supervisor/installation.ts';
import { listAddonFiles } from '../archive/addon-files.ts';
import { type DecryptionFlags, readDecryptionKeys } from '../archive/age-keys.ts';
import type { CommandOptions } from '../archive/backup.ts';
import { SAVED_ENTRY } from '../archive/format.ts';
import { describeGaps } from '../archive/partial.ts';
import { BackupReader, describeContents } from '../archive/reader.ts';
import {
  areAtHand,
  backupExtension,
  type RecipientFlags,
  readRecipients,
  recipientFlagsOf,
  unlessDamaged,
} from '../archive/recipients.ts';
import { finishInterruptedRestore, Staging } from '../archive/staging.ts';
import { fileTimestamp } from '../archive/writer.ts';
import { stageAddonFiles } from './restore-addons.ts';
import { restoreIntoEtcd } from './restore-etcd.ts';
import { stageFiles } from './restore-files.ts';
import {
  isSupervised,
  memberEntry,
  recordReplacement,
  stopMemberForRestore,
  withRecordedEtcd,
} from './restore-member.ts';
import { restoredRecord, restoredRevision, type VolumePlacement } from './restore-plan.ts';
import {
  embeddedRevision,
  obsoleteEntries,
  requireDriverChoice,
  requireReplaceable,
  requireStopped,
} from './restore-target.ts';
import { type OutsideVolume, type StagedVolumes, stageVolumes, type VolumeRestore } from './restore-volumes.ts';
import { encryptRollbackCopies } from './rollback-copies.ts';

export interface RestoreOptions extends CommandOptions, DecryptionFlags {
  /** Confirms that a data directory moves from etcd to the embedded store. */
  readonly embedded?: boolean;
  readonly verifyOnly?: boolean;
  readonly outsideVolumes?: readonly OutsideVolume[];
}

interface Restore extends VolumeRestore {
  readonly options: RestoreOptions;
}

/** `skiff restore`: verify the archive, stage everything beside the current state, then switch. */
export async function restore(given: RestoreOptions): Promise<void> {
  const options = given.verifyOnly ? given : withRecordedEtcd(given, clusterPaths(given.dataDir));
  const { progress } = options;
  await using reader = await BackupReader.open(options.file, options.signal, await readDecryptionKeys(options));
  const contents = await progress.step('Verify the backup', () => reader.verify());
  progress.say(describeContents(contents, options.outsideVolumes?.length));
  if (contents.gaps.length > 0) progress.say(describeGaps(contents.gaps));
  if (options.verifyOnly) return;
  if (contents.files.has(SAVED_ENTRY))
    throw new ConfigurationError('This is a saved cluster, which has no keys. Start it with "skiff up --from FILE".');
  const paths = clusterPaths(options.dataDir);
  requireStopped(paths, contents);
  const ownership = claimDataDir(paths, 'server', ...(contents.files.has('cluster.json') ? ['up' as const] : []));
  const notes: string[] = [];
  const done = await withLock(paths.dataDir, progress, async () => {
    finishInterruptedRestore(paths);
    if (!isSupervised(paths)) requireDriverChoice(options, paths);
    await requireReplaceable(paths, ownership, contents);
    notes.push(...(await stopMemberForRestore(paths)));
    const staging = new Staging(paths.dataDir, `pre-restore-${fileTimestamp(options.clock.now())}`);
    await staging.clean();
    await replaceState({ options, paths, reader, contents, staging, notes }, ownership).finally(() => staging.clean());
  });
  if (!done) throw new Error(`${paths.dataDir} was removed by another command: run the restore again`);
  for (const note of notes) progress.say(note);
  const installation = findInstallation(paths);
  const start = installation?.launches.server ? startCommand(installation) : commandFor(paths, 'server FLAGS');
  progress.say(`The cluster is restored. Start it with: ${start}`);
}

async function replaceState(restore: Restore, ownership: OwnershipRecord): Promise<void> {
  const { options, paths, contents, staging, notes } = restore;
  const { progress, clock, signal } = options;
  const revision = Math.max(restoredRevision(contents.manifest, clock.now()), await embeddedRevision(paths));
  const files = stageFiles(contents, options, paths, staging);
  notes.push(...files.notes);
  const recipients = recipientsForRestore(paths, clusterPaths(staging.directory('.')));
  const volumes = await stageVolumes(restore, files.machines, progress, options.outsideVolumes);
  await stageAddonFiles(restore, progress, usesEtcd(options));
  const addonFiles = (await listAddonFiles(paths.dataDir)).map((name) => [dirname(name), basename(name)] as const);
  const commit = () => {
    signal?.throwIfAborted();
    requireStopped(paths, contents);
    recordReplacement(paths, options);
    const kept = staging.commit([
      ...obsoleteEntries(paths, ownership),
      ...addonFiles,
      ['volumes', PENDING_DIR],
      memberEntry,
    ]);
    finishInterruptedRestore(paths);
    if (kept.length > 0)
      notes.push(`The replaced files are kept in ${kept.join(' and ')}; delete them when the cluster works.`);
  };
  await progress.step(`Restore into ${usesEtcd(options) ? 'etcd' : 'the embedded store'}`, async (onProgress) => {
    const records = restoredRecords(restore, volumes, onProgress);
    if (!usesEtcd(options)) {
      await importFile(staging.directory('db'), records, { after: revision, now: clock.now() });
      return commit();
    }
    const encryption = await readRecipients(recipients);
    const previousFile = join(staging.keptDirectory, `etcd${backupExtension(encryption)}`);
    await restoreIntoEtcd({
      flags: options,
      contents,
      records,
      revision,
      previousFile,
      encryption,
      commit,
      clock,
      signal,
      onProgress,
    });
    if (existsSync(previousFile)) notes.push(`The previous contents of etcd are backed up in ${previousFile}.`);
  });
  await encryptRollbackCopies(paths, (text) => notes.push(text), recipients);
}

/** For what a restore replaces: the recipients of the replaced cluster, else those of the staged one. */
function recipientsForRestore(replaced: ClusterPaths, staged: ClusterPaths): RecipientFlags {
  const [before, after] = [unlessDamaged(() => recipientFlagsOf(replaced)), recipientFlagsOf(staged)];
  if (before && areAtHand(before)) return before;
  // A missing file is then an error, and no reason to write in clear.
  return before?.backupRecipientsFile.length && !areAtHand(after) ? before : after;
}

async function* restoredRecords(
  { paths, reader, contents, notes }: Restore,
  { here, pending, pendingId }: StagedVolumes,
  onProgress: (text: string) => void,
): AsyncIterable<RestoredRecord> {
  const volumes: VolumePlacement = {
    names: here,
    pending,
    dir: paths.localVolumes,
    onNotIncluded: (name, path) =>
      notes.push(`PersistentVolume ${name} has no data in the backup; it still uses ${path} on its node.`),
    onUnreadable: (name) =>
      notes.push(
        `Warning: PersistentVolume ${name} is encrypted and keeps its path; check that this is ${join(paths.localVolumes, name)}.`,
      ),
  };
  let count = 0;
  // In the order of their keys.
  const markers = [
    { key: LAST_RESTORE_KEY, value: Buffer.from(randomUUID()) },
    ...(pendingId ? [{ key: PENDING_VOLUMES_KEY, value: Buffer.from(pendingId) }] : []),
  ];
  for await (const record of reader.records()) {
    if (++count % 100 === 0) onProgress(`${count} of ${contents.records} records`);
    while (markers[0] && compareKeys(record.key, markers[0].key) > 0) yield* markers.splice(0, 1);
    if (record.key !== PENDING_VOLUMES_KEY && record.key !== LAST_RESTORE_KEY) yield restoredRecord(record, volumes);
  }
  yield* markers;
  if (count !== contents.records) throw new Error('the backup file changed during the restore');
}
