import type { Catalog, VolumeEntry } from './catalog.ts';

export const entryOf = (directory: string, more: Partial<VolumeEntry> = {}): VolumeEntry => ({
  ...{ directory, claim: '', node: 'n', isLocal: true, snapshot: 'ff', takenAt: '', bytes: 1, isConsistent: true },
  ...more,
});

/** Its ID is its time. */
export const backupAt = (startedAt: string, more: Partial<Catalog> = {}): Catalog => ({
  ...{ id: startedAt, startedAt, cluster: 'own', archive: '', objects: '', gaps: 0, isExpired: false },
  ...{ volumes: [], leftOut: [], ...more },
});
