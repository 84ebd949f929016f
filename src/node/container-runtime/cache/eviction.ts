export interface CachedBlob {
  /** "sha256:HEX" */
  readonly digest: string;
  readonly size: number;
  /** Its name in the cache. */
  readonly file: string;
}

export interface Entry {
  /** As `fullImageName` gives it. */
  readonly image: string;
  /** See `Vault`. */
  readonly vault: string;
  readonly blobs: readonly CachedBlob[];
}

export interface UsedEntry extends Entry {
  readonly usedAt: number;
}

const MAX_ENTRIES = 500;
/** Where the kubelet starts to remove images, by default. */
export const FREE_PERCENT = 15;

export interface Disk {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

/** What the cache may hold: its limit, or less if the disk would get too full. */
export const budgetOf = (limitBytes: number, usedBytes: number, { totalBytes, freeBytes }: Disk): number =>
  Math.max(0, Math.min(limitBytes, usedBytes + freeBytes - (totalBytes * FREE_PERCENT) / 100));

/** A blob that several images have counts once. */
export function sizeOf(entries: readonly Entry[]): number {
  const sizes = new Map(entries.flatMap(({ blobs }) => blobs.map(({ file, size }) => [file, size] as const)));
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}

/** The most recently used entries that fit. */
export function entriesWithin<T extends UsedEntry>(entries: readonly T[], budget: number): T[] {
  const kept: T[] = [];
  const files = new Set<string>();
  let left = budget;
  for (const entry of entries.toSorted((a, b) => b.usedAt - a.usedAt)) {
    const added = sizeOf([{ ...entry, blobs: entry.blobs.filter(({ file }) => !files.has(file)) }]);
    if (added > left || kept.length === MAX_ENTRIES) continue;
    left -= added;
    kept.push(entry);
    for (const { file } of entry.blobs) files.add(file);
  }
  return kept;
}
