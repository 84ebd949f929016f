import type { Clock } from '../../../../lib/async/clock.ts';
import { Entry } from '../../cache/entry.ts';
import { PARSED_FACTOR, UNCOUNTED_BYTES } from '../../in-flight/costs.ts';
import type { Stored } from '../../interfaces/core.ts';
import type { Exchange } from '../transport/exchange.ts';

/** The references and views that a response has for each item. */
const ITEM_BYTES = 128;
/** A packed entry, or a converted object that shares most of its values. */
const ENTRY_BYTES = 512;
/** zlib's state, and the chunks that are being compressed and sent. */
const CHUNKS_BYTES = 512 * 1024;
const RECOUNT_MS = 500;

function measure(items: readonly Stored[]): { total: number; largest: number; own: number; converted: number } {
  let [total, largest, own, converted] = [0, 0, 0, 0];
  for (const item of items) {
    const isEntry = item instanceof Entry;
    const bytes = isEntry ? item.bytes : ENTRY_BYTES;
    total += bytes;
    if (bytes > largest) largest = bytes;
    if (!isEntry) converted += bytes;
    else if (!item.isCached) own += item.isPacked ? ENTRY_BYTES : bytes;
  }
  return { total, largest, own, converted };
}

export interface ListCost {
  /** Items are parsed or copied as they are sent. */
  readonly isRendered: boolean;
  /** The request has deleted the items, and must be able to say so however large they are. */
  readonly isDeletion: boolean;
}

/**
 * Counts a list's response. Objects in the watch cache cost nothing, but one that is replaced before the client has read
 * the list stays in memory for this response alone. The request may be refused.
 */
export function countList(
  exchange: Pick<Exchange, 'claim' | 'onClose'>,
  items: readonly Stored[],
  cost: ListCost,
  clock: Clock,
): void {
  const { claim } = exchange;
  const { total, largest, own, converted } = measure(items);
  if (total <= CHUNKS_BYTES) {
    if (total > UNCOUNTED_BYTES) claim.addEstimate(total + largest * (cost.isRendered ? PARSED_FACTOR : 0));
    return;
  }
  const encoding = CHUNKS_BYTES + largest * (cost.isRendered ? PARSED_FACTOR : 1);
  claim.addOverhead(claim.limited(encoding + converted + items.length * ITEM_BYTES));
  if (cost.isDeletion) {
    claim.addEstimate(own);
    return;
  }
  let counted = own;
  claim.add(own);
  const recount = () => {
    timer = clock.after(RECOUNT_MS, recount);
    const replaced = measure(items).own;
    const more = replaced - counted;
    counted = replaced;
    if (more !== 0) claim.add(more);
  };
  let timer = clock.after(RECOUNT_MS, recount);
  exchange.onClose(() => timer.stop());
}
