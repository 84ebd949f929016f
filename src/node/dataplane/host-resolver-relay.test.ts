import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../test/support/free-port.ts';
import { realClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { listen } from './dns-listener.ts';
import { relayTo } from './host-resolver-relay.ts';

const query = Buffer.from('123401000001000000000000016100' + '00010001', 'hex');

test.each(['udp', 'tcp'] as const)(
  'passes a query on over %s, to the first resolver that responds',
  async (transport) => {
    const respond = (message: Buffer, by: string) => Buffer.concat([message, Buffer.from(by)]);
    const resolver = await listen({ respond }, '127.0.0.1', 0, silent);
    onTestFinished(() => resolver.close());
    const closed = { address: '127.0.0.1', port: await freePort() };
    expect(await relayTo(() => [closed, resolver], realClock).respond(query, transport)).toEqual(
      respond(query, transport),
    );
  },
);

test('answers SERVFAIL without a resolver, and never answers a response', async () => {
  const relay = relayTo(() => [], realClock);
  const failure = (await relay.respond(query, 'udp')) ?? expect.unreachable();
  expect(failure.toString('hex')).toBe(query.toString('hex').replace('0100', '8102'));
  expect(relay.respond(failure, 'udp')).toBeUndefined();
});
