// Whether a server's --pod-routing may turn WireGuard off.
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { inheritedFlagsFile, readFlagsFile, sharedFlagsFile } from './shared-flags.ts';

/**
 * Each server on etcd has its own stored or inherited flags, which may be from before another server turned encryption
 * on. So only a value that has changed counts. Call it before this start records its flags.
 */
export function isRoutingFlagNew(paths: ClusterPaths, value: string | undefined): boolean {
  if (value === undefined) return false;
  const before = lastFlags(paths) ?? readFlagsFile(inheritedFlagsFile(paths));
  return before?.flags?.findLast(({ name }) => name === 'pod-routing')?.value !== value;
}

function lastFlags(paths: ClusterPaths) {
  try {
    return readFlagsFile(sharedFlagsFile(paths));
  } catch {
    // Damaged. This start writes it again.
    return undefined;
  }
}
