import type { History, Version, Write } from './checker.ts';

/**
 * Completes a history that began in the embedded store. etcd's log starts with a copy of each object. What came before is
 * known only from the clients, and each copy becomes a compare-and-swap on the version whose value it has.
 */
export function withEmbeddedPast(history: History): History {
  const { reads, writes, watches, log } = history;
  const copies = log.filter(({ key }, i) => log.findIndex((one) => one.key === key) === i);
  const boundary = copies[0]?.revision ?? 0;
  const acknowledged = writes.flatMap(({ key, value, outcome }) =>
    typeof outcome === 'number' ? { key, value, revision: outcome } : [],
  );
  const seen = [...reads, ...watches.flat(), ...acknowledged].filter(({ revision }) => revision < boundary);
  const past = new Map(seen.map(({ key, value, revision }) => [value, { key, value, revision }]));
  // The last write before the server stopped may have got no answer.
  for (const { key, value } of copies) if (!past.has(value)) past.set(value, { key, value, revision: boundary - 0.5 });

  const renamed = <T extends Version>(version: T): T =>
    copies.some(({ key, revision }) => key === version.key && revision === version.revision)
      ? { ...version, value: `copy of ${version.value}` }
      : version;
  const copyWrites = copies.map(
    (copy): Write => ({
      ...renamed(copy),
      expect: past.get(copy.value)?.revision,
      outcome: copy.revision,
      start: Number.NEGATIVE_INFINITY,
      end: Number.POSITIVE_INFINITY,
    }),
  );
  return {
    ...history,
    reads: reads.map(renamed),
    writes: [...writes, ...copyWrites],
    log: [...[...past.values()].sort((a, b) => a.revision - b.revision), ...log.map(renamed)],
  };
}
