// Which volumes have lost their protection.
import type { Verification } from '../../../kube/api/contracts/backup-status.ts';
import type { Client } from '../../../kube/client/client.ts';
import { listClusterState } from '../capture/capture.ts';
import { type PlannedVolume, planVolumes } from '../capture/plan-volumes.ts';
import type { Listed } from './destination.ts';

const MAX_NAMES = 20;

export const volumesToSave = async (client: Client): Promise<readonly PlannedVolume[]> =>
  planVolumes(await listClusterState(client), () => {}).planned;

function whyUnprotected({ volume }: PlannedVolume, backups: readonly Listed[]): string | undefined {
  const copyIn = (one?: Listed) => one?.volumes.find(({ directory }) => directory === volume.directory);
  const backup = backups.find(copyIn);
  const copy = copyIn(backup);
  if (!copy) return 'no copy';
  if (copy.isDamaged || backup?.isDamaged) return 'damaged';
  // A snapshot never changes.
  if (volume.kind !== 'snapshot' && Date.parse(copy.takenAt) < Date.parse(backups[0]?.startedAt ?? ''))
    return `last saved ${copy.takenAt}`;
  return copy.isConsistent ? undefined : 'not crash consistent';
}

/** The volumes that have no data in the newest backup, but had some in the one before. */
export function emptiedAmong(volumes: readonly PlannedVolume[], [newest, before]: readonly Listed[]): string[] {
  return volumes.flatMap(({ claim, volume }) => {
    const bytesIn = (one?: Listed) => one?.volumes.find(({ directory }) => directory === volume.directory)?.bytes;
    return bytesIn(newest) === 0 && bytesIn(before) ? claim || volume.name : [];
  });
}

/** `backups` is newest first, and is left out if no more will be taken. */
export function unprotectedAmong(
  volumes: readonly PlannedVolume[],
  backups?: readonly Listed[],
): Verification['unprotected'] {
  const names = volumes.flatMap((one) => {
    const [title, why] = [one.claim || one.volume.name, backups && whyUnprotected(one, backups)];
    if (!backups) return title;
    return why ? `${title} (${why})` : [];
  });
  return names.length > 0 ? { count: names.length, names: names.slice(0, MAX_NAMES) } : undefined;
}
