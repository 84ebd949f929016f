import type { EtcdClient } from './client.ts';
import { MessageTooLargeError } from './errors.ts';
import type { RangeRequest, RangeResponse } from './proto.ts';

const TARGET_BYTES = 4 << 20;
const FIRST_PAGE_KEYS = 32;
/** About the largest value that etcd accepts by default. */
const LARGE_VALUE_BYTES = 1 << 20;
const MAX_PAGE_KEYS = 5_000;
const MAX_GROWTH = 8;

/**
 * Reads a range at one revision, up to the value that reaches `maxBytes`.
 * etcd limits a page only by count, so the count follows the sizes seen so far.
 */
export async function* readPages(
  client: Pick<EtcdClient, 'range'>,
  request: RangeRequest,
  maxBytes = Number.POSITIVE_INFINITY,
): AsyncGenerator<RangeResponse> {
  let { key, revision } = request;
  let remaining = request.limit || Number.POSITIVE_INFINITY;
  let bytesLeft = Math.max(1, maxBytes);
  let size = request.keysOnly ? MAX_PAGE_KEYS : Math.min(FIRST_PAGE_KEYS, Math.ceil(bytesLeft / LARGE_VALUE_BYTES));
  while (remaining > 0) {
    const limit = Math.min(size, remaining);
    const page = await client.range({ ...request, key, revision, limit }).catch((error: unknown) => {
      if (!(error instanceof MessageTooLargeError) || limit === 1) throw error;
    });
    if (!page) {
      size = Math.min(FIRST_PAGE_KEYS, Math.ceil(limit / 2));
      continue;
    }
    for (const [i, { value }] of page.kvs.entries()) {
      bytesLeft -= value.length;
      if (bytesLeft > 0) continue;
      yield { ...page, kvs: page.kvs.slice(0, i + 1) };
      return;
    }
    yield page;
    const last = page.kvs.at(-1);
    if (!page.more || !last) return;
    key = Buffer.concat([last.key, Buffer.alloc(1)]);
    revision ||= Number(page.header.revision);
    remaining -= page.kvs.length;
    const bytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    const growth = Math.min(MAX_GROWTH, Math.min(TARGET_BYTES, bytesLeft) / bytes);
    size = Math.min(MAX_PAGE_KEYS, Math.ceil(limit * growth));
  }
}
