import { accessSync, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Writable } from 'node:stream';
import { dataFile } from '../../../control-plane/store/lmdb/environment.ts';
import { openSnapshot } from '../../../control-plane/store/lmdb/snapshot.ts';
import { rangeSnapshot, type Snapshot } from '../../../control-plane/store/snapshot.ts';
import { CompactedError } from '../../../control-plane/store/store.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import { silent } from '../../../lib/log.ts';
import type { Progress } from '../../../lib/progress.ts';
import { describeUnsharedFiles } from '../../cluster-settings/exports.ts';
import { resolveSymlinks, unlessErrno } from '../../data-dir/files.ts';
import { noClusterError } from '../../data-dir/no-cluster.ts';
import { type ClusterPaths, clusterPaths } from '../../data-dir/paths.ts';
import { readSettings } from '../../data-dir/settings.ts';
import { borrowMember } from '../../ha/etcd/exports.ts';
import { SettingValues } from '../../settings/values.ts';
import { type EtcdFlags, openEtcd, usesEtcd } from '../../state-checks/open-etcd.ts';
import { checkDriver, explainDamage } from '../../state-checks/state-check.ts';
import { isInitialized, readStoreRecord } from '../../state-checks/store-record.ts';
import { type EncryptionFlags, readEncryptionKeys } from './age-keys.ts';
import { ENCRYPTED_NOTE, UNENCRYPTED_NOTE } from './notes.ts';
import { planVolumes } from './pack-cluster-volumes.ts';
import { listVolumes } from './pack-volumes.ts';
import { describeGaps, installBackup } from './partial.ts';
import { describeContents } from './reader.ts';
import { unlessDamaged } from './recipients.ts';
import { checkReplaceable } from './replaceable.ts';
import { finishInterruptedRestore } from './staging.ts';
import { STDIO } from './stdio.ts';
import { type BackupSource, readClusterFiles, streamBackup, writeBackup } from './writer.ts';

const MAX_WARNINGS = 20;

export interface CommandOptions extends EtcdFlags {
  readonly file: string;
  readonly dataDir: string;
  readonly progress: Progress;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

export interface BackupOptions extends CommandOptions, EncryptionFlags {
  /** Takes the place of standard output. */
  readonly output?: Writable;
  readonly volumes?: boolean;
  /** Fail instead of leaving out the volumes that cannot be read. */
  readonly strict?: boolean;
  /** Reports a partial backup. By default it is `progress.say`. */
  readonly alert?: (text: string) => void;
}

/** `skiff backup`. It reads the store directly, so the server may be running or stopped. */
export async function backup(options: BackupOptions): Promise<void> {
  const { progress, clock, signal } = options;
  const paths = clusterPaths(options.dataDir);
  const flags = locateStore(paths, options);
  await using _member = await borrowMember(paths);
  const files = readClusterFiles(paths);
  const encryption = await readEncryptionKeys(options);
  const toOutput = options.file === STDIO;
  const file = toOutput ? 'standard output' : resolveSymlinks(options.file);
  const strict = options.strict ? 'no backup was written, because of --strict' : undefined;
  const { volumes: withVolumes = false, alert = (text: string) => progress.say(text) } = options;
  if (!toOutput) prepareDirectory(file, paths);
  const hadVolumes = !toOutput && (await checkReplaceable(file, withVolumes, encryption));
  let replaced: string | undefined;
  const write = (source: BackupSource) =>
    toOutput
      ? streamBackup(options.output ?? process.stdout, source)
      : writeBackup(file, source, async (temporary, { gaps }) => {
          replaced = await installBackup(temporary, file, { hadVolumes, withVolumes, isPartial: gaps.length > 0 });
        });
  const warnings: string[] = [];
  let warningCount = 0;
  const warn = (text: string) => {
    if (warningCount++ < MAX_WARNINGS) warnings.push(text);
  };
  const volumes = (snapshot: Snapshot) => planVolumes(snapshot, { paths, clock, signal, warn, strict });
  const contents = await progress.step('Write and verify the backup', (onProgress) =>
    write({
      snapshot: () => openStoreSnapshot(paths, clock, flags),
      files,
      dataDir: paths.dataDir,
      ...(options.volumes && { volumes }),
      encryption,
      now: clock.now(),
      signal,
      onProgress,
    }).catch((error: unknown) => explainFailure(error, file, paths)),
  );
  for (const text of warnings) progress.say(`Warning: ${text}.`);
  if (warningCount > MAX_WARNINGS) progress.say(`${warningCount - MAX_WARNINGS} more warnings are not shown.`);
  progress.say(`Wrote ${toOutput ? 'to ' : ''}${file}: ${describeContents(contents)}`);
  if (!options.volumes && (await listVolumes(paths.localVolumes)).length > 0) {
    progress.say(`The local volumes in ${paths.localVolumes} are not included: add --volumes for that.`);
  }
  const server = new SettingValues(unlessDamaged(() => readSettings(paths.dataDir))?.serverFlags);
  for (const { message, remedy } of describeUnsharedFiles(server)) progress.say(`Warning: ${message}. ${remedy}`);
  progress.say(encryption ? ENCRYPTED_NOTE : UNENCRYPTED_NOTE);
  if (contents.gaps.length > 0) alert(`${describeGaps(contents.gaps)}\nTo fail in this case, add --strict.`);
  if (replaced) progress.say(replaced);
}

function locateStore(paths: ClusterPaths, given: EtcdFlags): EtcdFlags {
  // Reports missing permission, which would otherwise look like a missing cluster.
  unlessErrno(['ENOENT'], () => accessSync(paths.certificates));
  finishInterruptedRestore(paths);
  if (!existsSync(paths.dataDir)) throw noClusterError(paths);
  if (!isInitialized(paths) && !existsSync(dataFile(paths.database))) {
    throw new ConfigurationError(
      `There is no control plane in ${paths.dataDir}: run this on a server, with its --data-dir.`,
    );
  }
  const flags = { ...readStoreRecord(paths.dataDir), ...given };
  checkDriver(flags, paths);
  return flags;
}

export function prepareDirectory(file: string, paths: ClusterPaths): void {
  if (file.startsWith(`${resolveSymlinks(paths.localVolumes)}/`)) {
    throw new ConfigurationError(`${file} is inside a volume, where a pod could read it: choose another path`);
  }
  makeDirectorySync(dirname(file), 0o700);
}

export async function openStoreSnapshot(
  paths: ClusterPaths,
  clock: Clock,
  flags = locateStore(paths, {}),
): Promise<Snapshot> {
  if (!usesEtcd(flags)) return openSnapshot(paths.database);
  const store = await openEtcd(flags, { clock, log: silent, historyMs: 0 });
  try {
    return { ...(await rangeSnapshot(store)), close: () => store.close() };
  } catch (error) {
    await store.close();
    throw error;
  }
}

export function explainFailure(error: unknown, file: string, paths: ClusterPaths): never {
  if (error instanceof CompactedError) {
    throw new Error('etcd compacted the revision that was being read: try again, or raise --etcd-compaction-interval');
  }
  if (isErrno(error, 'ENOSPC', 'EDQUOT'))
    throw new Error(`no space left for ${file}: free some, or choose another path`);
  if (isErrno(error, 'EPIPE')) throw new Error('the program that reads the backup has exited: its copy is incomplete');
  return explainDamage(paths)(error);
}
