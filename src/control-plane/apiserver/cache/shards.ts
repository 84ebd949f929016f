/**
 * Shard selectors, by which replicas of a controller divide the objects of a list or watch.
 * https://kubernetes.io/docs/reference/using-api/api-concepts/#sharded-list-and-watch
 */
import { errors } from '../../../kube/api/machinery/errors.ts';

export interface Sharded {
  readonly metadata: { readonly uid?: string; readonly namespace?: string };
}

export interface Shards {
  /** The canonical form, which a list returns. */
  readonly selector: string;
  matches(object: Sharded): boolean;
}

const END = 2n ** 64n;
const MAX_RANGES = 256;
const bound = `(['"])(0x[0-9a-f]{16}|0x10{16})`;
const range = new RegExp(`^shardRange\\(object\\.metadata\\.(uid|namespace),${bound}\\2,${bound}\\4\\)$`);

const invalid = (why: string) => errors.badRequest(`invalid shard selector: ${why}`);

/** FNV-1a with 64 bits. */
const hashOf = (text: string): bigint =>
  Buffer.from(text).reduce((hash, byte) => ((hash ^ BigInt(byte)) * 0x100000001b3n) % END, 0xcbf29ce484222325n);

/** Throws BadRequest. */
export function parseShards(text: string): Shards {
  const parts = text.replace(/\s+/g, '').split('||');
  if (parts.length > MAX_RANGES) throw invalid(`it has more than ${MAX_RANGES} ranges`);
  const ranges = parts.map((part) => {
    const [, field, , from = '', , to = ''] = range.exec(part.replace(/^\(+/, '').replace(/(?<!\))\)+$/, ')')) ?? [];
    if (!field)
      throw invalid(
        "expected shardRange(FIELD, 'START', 'END') || ..., where FIELD is object.metadata.uid or object.metadata.namespace, and START and END are 0x and 16 hex digits, or 0x10000000000000000",
      );
    const [start, end] = [BigInt(from), BigInt(to)];
    if (start >= end) throw invalid(`shard range start ${from} must be less than end ${to}`);
    return { field, start, end, text: `shardRange(object.metadata.${field}, '${from}', '${to}')` };
  });
  const fields = new Set(ranges.map(({ field }) => field));
  if (fields.size > 1) throw invalid('all shard ranges must use the same field');
  return {
    selector: ranges.map((one) => one.text).join(' || '),
    matches({ metadata }) {
      const hash = hashOf((fields.has('uid') ? metadata.uid : metadata.namespace) ?? '');
      return ranges.some(({ start, end }) => start <= hash && hash < end);
    },
  };
}
