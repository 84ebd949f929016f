import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { CsiPaths } from './paths.ts';

/** What must be known to take a pod's volume down when nobody remembers it: the kubelet's vol_data.json. */
export interface VolumeRecord {
  /** The persistent volume's name, or that of the pod's volume. */
  readonly specVolID: string;
  readonly volumeHandle: string;
  readonly driverName: string;
  readonly nodeName: string;
  /** Name of the VolumeAttachment; "" where the driver does without. */
  readonly attachmentID: string;
  readonly volumeLifecycleMode: 'Persistent' | 'Ephemeral';
  readonly volumeMode: 'Filesystem' | 'Block';
}

/** The records on disk, which are all that is remembered of a node's CSI volumes. */
export class VolumeRecords {
  readonly #paths: CsiPaths;

  constructor(paths: CsiPaths) {
    this.#paths = paths;
  }

  async write(podUid: string, record: VolumeRecord): Promise<void> {
    const path = this.#paths.record(podUid, record.specVolID);
    await mkdir(dirname(path), { recursive: true, mode: 0o750 });
    await writeFile(`${path}.new`, JSON.stringify(record), { mode: 0o600 });
    await rename(`${path}.new`, path);
  }

  async remove(podUid: string, { specVolID }: VolumeRecord): Promise<void> {
    await rm(this.#paths.record(podUid, specVolID), { force: true });
  }

  async of(podUid: string): Promise<VolumeRecord[]> {
    const found: VolumeRecord[] = [];
    for (const name of await entries(this.#paths.volumes(podUid))) {
      const text = await readFile(this.#paths.record(podUid, name), 'utf8').catch(ifMissing(undefined));
      if (text !== undefined) found.push(JSON.parse(text) as VolumeRecord); // written by `write`, all or nothing
    }
    return found;
  }

  /** Of all pods, or of all but one. */
  async all(except?: string): Promise<VolumeRecord[]> {
    const pods = (await entries(this.#paths.pods)).filter((uid) => uid !== except);
    return (await Promise.all(pods.map((uid) => this.of(uid)))).flat();
  }
}

const entries = (dir: string): Promise<string[]> => readdir(dir).catch(ifMissing([]));

const ifMissing =
  <T>(instead: T) =>
  (error: NodeJS.ErrnoException): T => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return instead;
    throw error;
  };
