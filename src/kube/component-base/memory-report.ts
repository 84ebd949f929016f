import type { MemoryUse } from '../../lib/memory/memory-limits.ts';

/** Gauges of the server's memory guard, which `skiff status` reads. Sizes have the label `kind`. */
export const memoryMetrics = {
  level: 'skiff_memory_pressure',
  used: 'skiff_memory_used_bytes',
  limit: 'skiff_memory_limit_bytes',
  /** Of the largest namespaces, largest first, with the label `namespace` and as `kind` their largest kind. */
  stored: 'skiff_memory_namespace_bytes',
} as const;

const mib = (bytes: number) => Math.round(bytes / 1024 / 1024);

export const describeMemory = ({ kind, usedBytes, limitBytes }: MemoryUse): string =>
  `the server uses ${mib(usedBytes)} of ${mib(limitBytes)} MiB of ${kind === 'heap' ? 'heap' : 'memory'}`;

export const describeNamespace = (namespace: string): string =>
  namespace === '' ? 'cluster-scoped objects' : `namespace ${namespace}`;

export const describeStored = (size: { namespace: string; kind: string; bytes: number }): string =>
  `${describeNamespace(size.namespace)} (${mib(size.bytes) || 'under 1'} MiB, largest kind: ${size.kind})`;

export const memoryRemedy = ({ kind, limitBytes }: MemoryUse): string =>
  `Delete objects or scale workloads down, or ${
    kind === 'heap'
      ? `restart the server with NODE_OPTIONS=--max-old-space-size=${2 * mib(limitBytes)}`
      : "give the server's machine or cgroup more memory"
  }.`;
