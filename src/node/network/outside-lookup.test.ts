import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { outsideLookupError } from './outside-lookup.ts';

test.each([
  ['NOERROR', 0, ''],
  ['NXDOMAIN', 3, ''],
  ['SERVFAIL', 2, 'ESERVFAIL'],
  ['REFUSED', 5, 'EREFUSED'],
])('a resolver that answers %s (%i) for a root server gives the error "%s"', async (_, rcode, error) => {
  const names: string[] = [];
  const server = createSocket('udp4', (query, { port, address }) => {
    names.push(
      query
        .toString('latin1', 13, query.indexOf(0, 12))
        .replaceAll(/[^a-z-]/gi, '.')
        .toLowerCase(),
    );
    const response = Buffer.from(query);
    response.writeUInt16BE(0x8180 | rcode, 2);
    server.send(response, port, address);
  });
  await once(server.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  expect(await outsideLookupError(20_000, `127.0.0.1:${server.address().port}`)).toBe(error);
  expect(names).toEqual(['a.root-servers.net']);
});

test('a resolver that does not answer gives the error "ETIMEOUT"', async () => {
  const server = createSocket('udp4');
  await once(server.bind(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  expect(await outsideLookupError(10, `127.0.0.1:${server.address().port}`)).toBe('ETIMEOUT');
});
