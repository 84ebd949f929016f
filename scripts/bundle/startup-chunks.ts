import type { CodeSplittingOptions, OutputChunk } from 'rolldown';

/**
 * Options that merge the chunks which the same entry points load at their start. An ES module costs about a millisecond
 * whatever its size, and a test cluster would otherwise load a hundred.
 */
export function mergeStartupChunks(chunks: readonly OutputChunk[]): CodeSplittingOptions {
  const byName = new Map(chunks.map((chunk) => [chunk.fileName, chunk]));
  const groupOf = new Map<string, string>();
  for (const entry of chunks.filter(({ isEntry }) => isEntry)) {
    const loaded = new Set<OutputChunk | undefined>([entry]);
    for (const chunk of loaded) {
      for (const name of chunk?.imports ?? []) loaded.add(byName.get(name));
      for (const id of chunk?.moduleIds ?? []) groupOf.set(id, `${groupOf.get(id) ?? 'for'}-${entry.name}`);
    }
    groupOf.delete(entry.facadeModuleId ?? '');
  }
  return { groups: [{ name: (id) => groupOf.get(id), debugName: 'start' }], includeDependenciesRecursively: false };
}
