// Which volumes a scheduled backup reads back. No I/O.
import type { Verification } from '../../../kube/api/contracts/backup-status.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import type { VolumeEntry } from './catalog.ts';

/** A round through all volumes begins this often at most, because storage providers charge for downloads. */
const ROUND_MS = 6.5 * 86_400_000;
const RUNS_PER_ROUND = 7;

export interface Share {
  readonly volumes: readonly VolumeEntry[];
  /** To record once they are read without an error. */
  readonly progress: Verification;
}

/** Undefined between two rounds. */
export function nextShare(all: readonly VolumeEntry[], status: Verification, now: number): Share | undefined {
  const { lastVerified = '', verifyingSince = formatTime(now), verifiedUpTo = '' } = status;
  if (Math.abs(now - Date.parse(lastVerified)) < ROUND_MS) return undefined;
  const rest = all
    .filter(({ directory }) => directory > verifiedUpTo)
    .sort((a, b) => (a.directory < b.directory ? -1 : 1));
  let budget = all.reduce((sum, { bytes }) => sum + bytes, 0) / RUNS_PER_ROUND;
  const volumes: VolumeEntry[] = [];
  for (const volume of rest) {
    if (budget < 0) return { volumes, progress: { verifyingSince, verifiedUpTo: volumes.at(-1)?.directory } };
    volumes.push(volume);
    budget -= volume.bytes;
  }
  return { volumes, progress: verifiedAt(verifyingSince) };
}

/** Ends a round. */
export const verifiedAt = (time: string): Verification => ({
  lastVerified: time,
  verifyingSince: undefined,
  verifiedUpTo: undefined,
});
