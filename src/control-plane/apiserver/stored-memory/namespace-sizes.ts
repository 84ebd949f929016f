// Which namespaces are refused when stored objects fill the server's memory.
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { MemoryUse } from '../../../lib/memory/memory-limits.ts';
import { CRITICAL_SHARE } from '../../../lib/memory/memory-pressure.ts';
import type { Usage } from '../cache/watch-cache.ts';

/** What an object takes besides its JSON, so that many tiny ones count too. */
export const OBJECT_BYTES = 1024;

export interface NamespaceSize {
  /** "" for all cluster-scoped objects. */
  readonly namespace: string;
  readonly bytes: number;
  /** The kind that takes most of them. */
  readonly kind: string;
  readonly kindBytes: number;
}

/** Largest first. */
export function namespaceSizes(
  kinds: Iterable<readonly [kind: string, usage: ReadonlyMap<string, Readonly<Usage>>]>,
): NamespaceSize[] {
  const sizes = new Map<string, { namespace: string; bytes: number; kind: string; kindBytes: number }>();
  for (const [kind, usage] of kinds) {
    for (const [namespace, { objects, bytes }] of usage) {
      const size = getOrCreate(sizes, namespace, () => ({ namespace, bytes: 0, kind, kindBytes: 0 }));
      const kindBytes = bytes + objects * OBJECT_BYTES;
      size.bytes += kindBytes;
      if (kindBytes > size.kindBytes) Object.assign(size, { kind, kindBytes });
    }
  }
  return [...sizes.values()].sort((a, b) => b.bytes - a.bytes);
}

/** The shares of a limit at which no namespace may grow. From 80% of its heap, V8 may abort. */
const FULL_SHARE = { heap: 0.78, process: 0.9 } as const;
/** A namespace below this size is not what fills the memory, even if it is the largest. */
export const smallBytes = ({ limitBytes }: MemoryUse): number => limitBytes / 32;

/**
 * The size up to which a namespace may grow under critical pressure. It starts at half of the largest and falls to
 * nothing as memory fills, so a larger namespace is always refused before a smaller one.
 */
export function allowedBytes(largestBytes: number, use: MemoryUse): number {
  const { kind, usedBytes, limitBytes } = use;
  const left = (FULL_SHARE[kind] - usedBytes / limitBytes) / (FULL_SHARE[kind] - CRITICAL_SHARE);
  return Math.max(largestBytes / 2, smallBytes(use)) * Math.min(Math.max(left, 0), 1);
}

/** Enough for a workload's objects and an ordinary ConfigMap. */
const ROLLOUT_WRITE_BYTES = 64 * 1024;
const DOMINANT_SHARE = 1 / 4;

/**
 * Whether a refused write may still come from the slack. Another team can fill the memory through many namespaces, which
 * leaves a bystander as the largest. `bytes` is the namespace's size with the write's `growth`.
 */
export const mayUseSlack = (size: { bytes: number; growth: number; totalBytes: number }, use: MemoryUse): boolean =>
  size.bytes < smallBytes(use) || (size.growth <= ROLLOUT_WRITE_BYTES && size.bytes < size.totalBytes * DOMINANT_SHARE);
