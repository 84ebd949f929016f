import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Differs after any change in or below `dir`, a small volume that the kubelet writes. Synchronous, because its inodes are cached,
 * and the thread pool would cost ten times the calls.
 */
export function lastChange(dir: string): number {
  try {
    const entries = readdirSync(dir, { withFileTypes: true }).filter((entry) => !entry.isSymbolicLink());
    return entries.reduce((latest, entry) => {
      const path = join(dir, entry.name);
      return Math.max(latest, entry.isDirectory() ? lastChange(path) : lstatSync(path).ctimeMs);
    }, lstatSync(dir).ctimeMs);
  } catch {
    return 0;
  }
}
