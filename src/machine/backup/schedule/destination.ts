// Where the schedule puts backups: the repository, or a directory of files.
import type { BackupStatus, Verification } from '../../../kube/api/contracts/backup-status.ts';
import type { BaseContext } from '../model/context.ts';
import type { Catalog, VolumeEntry, Writer } from '../repository/catalog.ts';
import type { Plan } from './flags.ts';

export interface ListedVolume
  extends Pick<VolumeEntry, 'directory' | 'generation' | 'takenAt' | 'bytes' | 'isConsistent'> {
  /** Damage was found in the file or restic repository that has this copy. */
  readonly isDamaged?: true;
}

export interface Listed extends Writer, Pick<Catalog, 'id' | 'startedAt' | 'gaps' | 'isManual' | 'generation'> {
  readonly volumes: readonly ListedVolume[];
  /** The same for its objects. */
  readonly isDamaged?: true;
}

export interface Run {
  readonly isManual: boolean;
  readonly status: BackupStatus | undefined;
}

export interface Written {
  readonly id: string;
  readonly gaps: readonly string[];
  /** Inconsistent copies, and what could not be read back. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
  /** Undefined if reading back failed without showing damage. */
  readonly verification: Verification | undefined;
}

export interface Destination {
  readonly plan: Plan;
  /** The cluster of this machine. */
  writer(): Promise<Writer>;
  /** Newest first. `damaged` is from the cluster's record. */
  list(damaged?: readonly string[]): Promise<Listed[]>;
  /** The name under which damage to a volume's copy, or else to the objects, is recorded. */
  partOf(backup: Listed, volume?: ListedVolume): string;
  /** Captures, and reads back. */
  write(context: BaseContext, run: Run): Promise<Written>;
  /** Also finishes earlier deletions. On a full target, `sweep` has the volumes of which failed runs may have left data. */
  remove(context: BaseContext, ids: readonly string[], sweep?: readonly string[]): Promise<void>;
}

export function markDamage(backup: Listed, partOf: Destination['partOf'], damaged: readonly string[]): Listed {
  const mark = (volume?: ListedVolume) => damaged.includes(partOf(backup, volume)) && ({ isDamaged: true } as const);
  return { ...backup, ...mark(), volumes: backup.volumes.map((volume) => ({ ...volume, ...mark(volume) })) };
}
