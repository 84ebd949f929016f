import { isWithin } from '../../../lib/fs/mount-table.ts';

/** Where plugins expect the kubelet's directory. The agent has it in the data directory. */
export const STANDARD_ROOT = '/var/lib/kubelet';

/** Replaces the prefix `from`; other paths stay as they are. */
export const rebase = (path: string, from: string, to: string): string =>
  isWithin(from, path) ? to + path.slice(from.length) : path;
