import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { Heap } from '../../../lib/collections/heap.ts';
import { OBJECT_BYTES } from './namespace-sizes.ts';

interface StoredEvent {
  readonly key: string;
  readonly revision: number;
  readonly bytes: number;
}

/**
 * The Events to drop so that the rest fit into `keepBytes`. They are always the oldest of the namespace that has the most,
 * so a flood in one namespace erases no other's.
 */
export function oldEvents<T extends StoredEvent>(
  events: Iterable<T>,
  namespaceOf: (key: string) => string,
  keepBytes: number,
): T[] {
  type Group = { readonly namespace: string; bytes: number; readonly events: T[] };
  const byNamespace = new Map<string, Group>();
  let total = 0;
  for (const event of events) {
    const namespace = namespaceOf(event.key);
    const own = getOrCreate(byNamespace, namespace, () => ({ namespace, bytes: 0, events: [] }));
    own.events.push(event);
    own.bytes += event.bytes + OBJECT_BYTES;
    total += event.bytes + OBJECT_BYTES;
  }
  if (total <= keepBytes) return [];
  const largest = new Heap<Group>(
    (a, b) => a.bytes > b.bytes,
    ({ namespace }) => namespace,
  );
  for (const own of byNamespace.values()) {
    own.events.sort((a, b) => b.revision - a.revision);
    largest.push(own);
  }
  const dropped: T[] = [];
  while (total > keepBytes) {
    const own = largest.pop();
    const event = own?.events.pop();
    if (!own || !event) break;
    dropped.push(event);
    own.bytes -= event.bytes + OBJECT_BYTES;
    total -= event.bytes + OBJECT_BYTES;
    largest.push(own);
  }
  return dropped;
}
