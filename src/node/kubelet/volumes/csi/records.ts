import { existsSync, mkdirSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as v from 'valibot';
import { ignoreErrno } from '../../../../lib/errors/errno.ts';
import { stateFile } from '../../../../lib/fs/state-file.ts';
import { oneOf, type Schema } from '../../../../lib/validate.ts';
import type { ReportCorruption } from '../../util/corrupted-checkpoint.ts';
import type { CsiPaths } from './paths.ts';

/** The kubelet's vol_data.json: what is needed to tear down a volume after its pod is gone. */
export interface VolumeRecord {
  /** The persistent volume's name, or that of the pod's volume. */
  readonly specVolID: string;
  readonly volumeHandle: string;
  readonly driverName: string;
  readonly nodeName: string;
  /** The VolumeAttachment's name; "" if the driver needs no attach. */
  readonly attachmentID: string;
  readonly volumeLifecycleMode: 'Persistent' | 'Ephemeral';
  readonly volumeMode: 'Filesystem' | 'Block';
  /** For events. Absent in records of earlier releases. */
  readonly podName?: string;
  readonly podNamespace?: string;
}

/** Identifies a volume, which several pods or PersistentVolumes may name. */
export const volumeKey = ({ driverName, volumeHandle }: Pick<VolumeRecord, 'driverName' | 'volumeHandle'>): string =>
  `${driverName}^${volumeHandle}`;

const FILE = 'vol_data.json';

const recordSchema: Schema<VolumeRecord> = v.looseObject({
  ...v.entriesFromList(['specVolID', 'volumeHandle', 'driverName', 'attachmentID'], v.string()),
  nodeName: v.fallback(v.string(), ''),
  volumeLifecycleMode: oneOf(['Persistent', 'Ephemeral']),
  volumeMode: oneOf(['Filesystem', 'Block']),
});

const plainFile = stateFile({
  schema: { layout: 'compact', content: recordSchema },
  durability: 'synced',
  onDamage: 'discard',
});

const copyFile = stateFile<VolumeRecord>({
  schema: { layout: 'checksummed' },
  durability: 'synced',
  onDamage: 'keep-copy',
});

/**
 * The only persistent state of a node's CSI volumes. Some drivers read vol_data.json, so its format is fixed. A
 * checksummed copy beside it allows recovery if either is corrupted.
 */
export class VolumeRecords {
  readonly #paths: CsiPaths;
  readonly #reportCorruption: ReportCorruption;
  /** Files that were reported as lost. */
  readonly #lost = new Set<string>();

  constructor(paths: CsiPaths, reportCorruption: ReportCorruption) {
    this.#paths = paths;
    this.#reportCorruption = reportCorruption;
  }

  /** Synchronous, so that an unmount cannot miss a record that is being written. */
  write(podUid: string, record: VolumeRecord): void {
    this.#write(this.#paths.record(podUid, record.specVolID), record);
  }

  /** Keeps a volume's record beyond its last pod. */
  writeUnstaging(record: VolumeRecord): void {
    this.#write(join(this.#paths.unstagingDir(volumeKey(record)), FILE), record);
  }

  async removeUnstaging(record: VolumeRecord): Promise<void> {
    await rm(this.#paths.unstagingDir(volumeKey(record)), { recursive: true, force: true });
  }

  /** The volumes that may still be staged for a pod that has gone. */
  async unstaging(): Promise<VolumeRecord[]> {
    const names = await entries(this.#paths.unstaging);
    return names.flatMap((name) => this.#read(join(this.#paths.unstaging, name, FILE)) ?? []);
  }

  #write(path: string, record: VolumeRecord): void {
    mkdirSync(dirname(path), { recursive: true, mode: 0o750 });
    writeBoth(path, record);
    this.#lost.delete(path);
  }

  async remove(podUid: string, { specVolID }: VolumeRecord): Promise<void> {
    const path = this.#paths.record(podUid, specVolID);
    for (const file of [path, copyOf(path)]) await rm(file, { force: true });
  }

  async of(podUid: string): Promise<VolumeRecord[]> {
    const names = await entries(this.#paths.volumes(podUid));
    return names.flatMap((name) => this.#read(this.#paths.record(podUid, name)) ?? []);
  }

  /** The records of all pods but `except`. */
  async all(except?: string): Promise<VolumeRecord[]> {
    const pods = (await entries(this.#paths.pods)).filter((uid) => uid !== except);
    return (await Promise.all(pods.map((uid) => this.of(uid)))).flat();
  }

  /** Whether a pod has a volume of this name whose record is lost. It may be using the volume. */
  isLost(volume: string): boolean {
    return [...this.#lost].some((path) => basename(dirname(path)) === volume && existsSync(path));
  }

  #read(path: string): VolumeRecord | undefined {
    const copy = copyFile.load(copyOf(path));
    const { value: plain, damage } = plainFile.load(path);
    if (!plain && !damage) return copy.value;
    const record = copy.value ?? plain;
    if (!record) {
      if (!this.#lost.has(path)) this.#reportCorruption(path, 'it will be written again if its pod still runs');
      this.#lost.add(path);
    } else if (!plain || copy.damage) {
      this.#reportCorruption(plain ? copyOf(path) : path, 'it was restored from its copy');
      writeBoth(path, record);
    }
    return record;
  }
}

const copyOf = (path: string): string => path.replace(/json$/, 'checkpoint');

function writeBoth(path: string, record: VolumeRecord): void {
  copyFile.write(copyOf(path), record);
  plainFile.write(path, record);
}

const entries = async (dir: string): Promise<string[]> =>
  (await readdir(dir).catch(ignoreErrno('ENOENT', 'ENOTDIR'))) ?? [];
