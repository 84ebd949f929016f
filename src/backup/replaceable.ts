import { statSync } from 'node:fs';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { BackupReader } from './reader.ts';

/** Throws unless a new backup may replace `file`: it is missing, empty, or a backup with no more than the new one. */
export async function checkReplaceable(file: string, withVolumes: boolean): Promise<void> {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (!stats || (stats.isFile() && stats.size === 0)) return;
  await using existing = await BackupReader.open(file);
  await existing.manifest().catch(() => {
    throw new ConfigurationError(`${file} exists and is not a Skiff backup: choose another name, or delete it first`);
  });
  // A backup that is corrupt before its first volume has no volumes to lose.
  if (!withVolumes && (await existing.hasVolumes().catch(() => false))) {
    throw new ConfigurationError(
      `${file} contains volumes and the new backup would not: add --volumes, choose another name, or delete it first`,
    );
  }
}
