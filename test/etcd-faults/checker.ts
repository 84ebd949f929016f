/** One value of one object, as a response, a watch event or etcd reported it. Every write has a value of its own. */
export interface Version {
  readonly key: string;
  readonly revision: number;
  readonly value: string;
}

/** When a request was sent and when its response arrived, on one monotonic clock. */
interface Interval {
  readonly start: number;
  readonly end: number;
}

export interface Write extends Interval {
  readonly key: string;
  readonly value: string;
  /** A compare-and-swap against this revision, which the client has read before. */
  readonly expect?: number;
  /** The new revision; after "unknown" the write may take effect at any later time, or never. */
  readonly outcome: number | 'conflict' | 'unknown';
}

/** Revisions that a watcher skipped, because the server answered "410 Expired" and it listed again. */
export interface Gap {
  readonly watcher: number;
  readonly after: number;
  readonly through: number;
}

export interface History {
  readonly reads: readonly (Version & Interval)[];
  readonly writes: readonly Write[];
  /** What each watcher received, across all its reconnects. */
  readonly watches: readonly (readonly Version[])[];
  readonly gaps?: readonly Gap[];
  /** What etcd committed, in order. */
  readonly log: readonly Version[];
}

const show = (version: Version | undefined) =>
  version ? `${version.key}=${version.value}@${version.revision}` : 'nothing';

/** Returns the violations. Linearizability is a local property, so each object is checked by itself. */
export function check({ reads, writes, watches, gaps = [], log }: History): string[] {
  const keys = new Set([...log, ...reads, ...writes].map(({ key }) => key));
  const ofObjects = [...keys].flatMap((key) => {
    const isOwn = (entry: { readonly key: string }) => entry.key === key;
    return [...checkObject({ reads: reads.filter(isOwn), writes: writes.filter(isOwn), log: log.filter(isOwn) })];
  });
  const dueTo = (i: number) =>
    log.filter(
      ({ revision }) => !gaps.some((gap) => gap.watcher === i && gap.after < revision && revision <= gap.through),
    );
  return [...ofObjects, ...watches.flatMap((events, i) => checkWatch(events, dueTo(i), i))];
}

/**
 * The log fixes the order of writes, so no search is needed: the history is linearizable if each version can be given
 * a commit time that lies within its write, after all reads of older versions began and before any read of it ended.
 */
function* checkObject({ reads, writes, log }: Omit<History, 'watches'>): Generator<string> {
  const committed = new Set(log.map(show));
  for (const read of reads) if (!committed.has(show(read))) yield `phantom read: ${show(read)} was never committed`;
  const unmatched = new Map(writes.map((write) => [write.value, write]));
  const readsAt = Map.groupBy(reads, ({ revision }) => revision);
  const conflictsAt = Map.groupBy(
    writes.filter(({ outcome }) => outcome === 'conflict'),
    ({ expect }) => expect,
  );
  let earliest = Number.NEGATIVE_INFINITY;
  for (const [i, version] of log.entries()) {
    const previous = log[i - 1];
    const write = unmatched.get(version.value);
    unmatched.delete(version.value);
    if (!write || (write.outcome !== 'unknown' && write.outcome !== version.revision)) {
      yield `unexplained write: ${show(version)} was applied twice, or its client was told otherwise`;
      continue;
    }
    if (write.expect !== undefined && write.expect !== previous?.revision) {
      yield `lost update: ${show(version)} expected revision ${write.expect} but replaced ${show(previous)}`;
    }
    earliest = Math.max(earliest, write.start);
    const ownReads = readsAt.get(version.revision) ?? [];
    const witnesses = [...ownReads, ...(write.outcome === 'unknown' ? [] : [write])];
    if (witnesses.some(({ end }) => end < earliest)) {
      yield `stale read: ${show(version)} was visible before a request began that saw or wrote an older version`;
    } else if (previous && conflictsAt.get(previous.revision)?.some(({ end }) => end < earliest)) {
      yield `false conflict: ${show(previous)} was still current`;
    }
    for (const { start } of ownReads) earliest = Math.max(earliest, start);
  }
  const last = log.at(-1);
  if (last && conflictsAt.has(last.revision)) yield `false conflict: ${show(last)} was never replaced`;
  for (const { key, value, outcome } of unmatched.values()) {
    if (typeof outcome === 'number') yield `lost write: ${show({ key, value, revision: outcome })} was acknowledged`;
  }
}

function checkWatch(events: readonly Version[], log: readonly Version[], watcher: number): string[] {
  const at = (events.length > log.length ? events : log).findIndex((_, i) => show(events[i]) !== show(log[i]));
  return at < 0 ? [] : [`broken watch: watcher ${watcher} received ${show(events[at])} instead of ${show(log[at])}`];
}
