export const BOLT_PAGE = 4096;

const uint32s = (...numbers: number[]) => Buffer.from(new Uint32Array(numbers).buffer);
const leaf = (page: number, key: string, value: Buffer, flags = 0) =>
  Buffer.concat([uint32s(page, 0, 0x1_0002, 0, flags, 16, key.length, value.length), Buffer.from(key), value]);

function meta(root: number, transaction: number): Buffer {
  const fields = uint32s(0xed0cdaed, 2, BOLT_PAGE, 0, root, 0, 0, 0, -1, -1, 6, 0, transaction, 0);
  const sum = fields.reduce((hash, byte) => (hash ^ BigInt(byte)) * 1099511628211n, 14695981039346656037n);
  return Buffer.concat([uint32s(0, 0, 0, 0), fields, Buffer.from(new BigUint64Array([sum]).buffer)]);
}

/** A bbolt file whose newer root is a branch, with the bucket "cluster" inline and "members" on a page of its own. */
export const boltDatabase = (version = '3.5.0'): Buffer =>
  Buffer.concat(
    [
      meta(4, 1),
      meta(2, 2),
      uint32s(2, 0, 0x2_0001, 0, 0, 0, 3, 0, 0, 0, 4, 0),
      leaf(3, 'cluster', Buffer.concat([uint32s(0, 0, 0, 0), leaf(0, 'clusterVersion', Buffer.from(version))]), 1),
      leaf(4, 'members', uint32s(5, 0, 0, 0), 1),
      leaf(5, '2', Buffer.from('{"isLearner":true}')),
    ].map((page) => Buffer.concat([page], BOLT_PAGE)),
  );

interface Buckets {
  readonly [key: string]: string | Buckets;
}

function pageOf(id: number, buckets: Buckets): Buffer {
  const rows = Object.entries(buckets).map(([key, value]) => ({
    key: Buffer.from(key),
    flags: typeof value === 'string' ? 0 : 1,
    value: typeof value === 'string' ? Buffer.from(value) : Buffer.concat([uint32s(0, 0, 0, 0), pageOf(0, value)]),
  }));
  const data = rows.map(({ key, value }) => Buffer.concat([key, value]));
  const elements = rows.map(({ key, flags, value }, i) =>
    uint32s(flags, 16 * (rows.length - i) + Buffer.concat(data.slice(0, i)).length, key.length, value.length),
  );
  return Buffer.concat([uint32s(id, 0, (rows.length << 16) + 2, 0), ...elements, ...data]);
}

/** A bbolt file with these nested buckets, which must fit into one page. */
export const boltDatabaseOf = (buckets: Buckets): Buffer =>
  Buffer.concat([meta(2, 1), meta(2, 2), pageOf(2, buckets)].map((page) => Buffer.concat([page], BOLT_PAGE)));
