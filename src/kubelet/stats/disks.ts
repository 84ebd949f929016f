import type { StatsFs } from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Pod } from '../../api/core/v1.gen.ts';
import { formatTime } from '../../schema/time.ts';
import type { Clock } from '../../utils/clock.ts';
import { podUid } from '../container/pod.ts';
import { diskUsage } from '../eviction/usage.ts';

/** FsStats of k8s.io/kubelet's stats API. */
export interface FsStats {
  readonly time: string;
  readonly availableBytes?: number;
  readonly capacityBytes?: number;
  readonly usedBytes?: number;
  readonly inodesFree?: number;
  readonly inodes?: number;
  readonly inodesUsed?: number;
}

export interface VolumeStats extends FsStats {
  readonly name: string;
}

export interface DiskUsage {
  readonly bytes: number;
  readonly inodes: number;
}

/** Directories are walked no more often, for a volume may be large. */
const CACHE_TTL_MS = 60_000;

/** The file system that a path is on; `used` is a part of it, or all that is used. */
export async function fsStats(path: string, now: number, used?: DiskUsage): Promise<FsStats> {
  return statsOf(await statfs(path), now, used);
}

const statsOf = (disk: StatsFs, now: number, used: DiskUsage | undefined): FsStats => ({
  time: formatTime(now),
  availableBytes: disk.bavail * disk.bsize,
  capacityBytes: disk.blocks * disk.bsize,
  usedBytes: used?.bytes ?? (disk.blocks - disk.bfree) * disk.bsize,
  inodesFree: disk.ffree,
  inodes: disk.files,
  inodesUsed: used?.inodes ?? disk.files - disk.ffree,
});

/** What the volumes take that live and die with their pods. */
export class PodVolumes {
  readonly #podsDir: string;
  readonly #clock: Pick<Clock, 'now'>;
  #known = new Map<string, { readonly at: number; readonly volumes: Promise<readonly VolumeStats[]> }>();

  constructor(podsDir: string, clock: Pick<Clock, 'now'>) {
    this.#podsDir = podsDir;
    this.#clock = clock;
  }

  /** Pods that are not asked about again are forgotten. */
  async of(pods: readonly Pod[]): Promise<ReadonlyMap<string, readonly VolumeStats[]>> {
    const now = this.#clock.now();
    const before = this.#known;
    this.#known = new Map(
      pods.map((pod) => {
        const known = before.get(podUid(pod));
        return [
          podUid(pod),
          known && now - known.at < CACHE_TTL_MS ? known : { at: now, volumes: this.#measure(pod, now) },
        ];
      }),
    );
    return new Map(
      await Promise.all([...this.#known].map(async ([uid, { volumes }]) => [uid, await volumes] as const)),
    );
  }

  async #measure(pod: Pod, now: number): Promise<readonly VolumeStats[]> {
    const root = join(this.#podsDir, podUid(pod), 'volumes');
    const found: VolumeStats[] = [];
    for (const kind of await readdir(root).catch(() => [])) {
      if (kind === 'kubernetes.io~csi') continue; // not the node's disk, and perhaps too large to walk
      for (const name of await readdir(join(root, kind)).catch(() => [])) {
        const stats = await volumeStats(join(root, kind, name), now).catch(() => undefined);
        if (stats) found.push({ ...stats, name });
      }
    }
    return found;
  }
}

/** Of a file system of its own all that is used, of a directory what is in it. */
async function volumeStats(path: string, now: number): Promise<FsStats> {
  const [own, above] = [await stat(path), await stat(dirname(path))];
  return own.dev === above.dev ? fsStats(path, now, await diskUsage(path)) : fsStats(path, now);
}
