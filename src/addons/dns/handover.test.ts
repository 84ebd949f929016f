import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silent } from '../../lib/log.ts';
import { listen } from '../../node/dataplane/dns-listener.ts';
import {
  addressOfPair,
  findSocketPair,
  offeredSockets,
  offerSockets,
  supersedeSocket,
} from '../../node/dataplane/socket-handover.ts';

test.skipIf(process.platform !== 'linux')('a server hands over its sockets, and no query is lost', async () => {
  const runDir = mkdtempSync(join(tmpdir(), 'skiff-handover-'));
  onTestFinished(() => rmSync(runDir, { recursive: true }));
  const [asked, upstream] = [Promise.withResolvers<void>(), Promise.withResolvers<Buffer>()];
  const forward = () => {
    asked.resolve();
    return upstream.promise;
  };
  const old = await listen({ respond: forward }, '127.0.0.1', 0, silent);
  const client = createSocket('udp4');
  onTestFinished(() => void client.close());
  const answer = async () => String((await once(client, 'message'))[0]);
  client.send('in flight', old.port, old.address);
  await asked.promise;

  const offer = offerSockets(runDir, findSocketPair(process.pid) ?? expect.unreachable());
  const offered = offeredSockets(runDir) ?? expect.unreachable();
  expect(addressOfPair(offered)).toBe('127.0.0.1');
  const closed = old.close(offered);
  client.send('queued', old.port, old.address);
  const connection = connect(old.port, old.address);
  await once(connection, 'connect');
  upstream.resolve(Buffer.from('late answer'));
  expect(await answer()).toBe('late answer');
  await closed;

  const queued = answer();
  const next = await listen({ respond: (query) => query }, old.address, 0, silent, offered);
  onTestFinished(() => next.close());
  offer.stop();
  expect(offeredSockets(runDir)).toBeUndefined();
  expect(next.port).toBe(old.port);
  expect(await queued).toBe('queued');
  connection.end('\0\x03tcp');
  expect(String((await once(connection, 'data'))[0])).toBe('\0\x03tcp');

  const thief = createSocket({ type: 'udp4', reuseAddr: true }).bind(next.port, next.address);
  await expect(once(thief, 'listening')).rejects.toThrow('EADDRINUSE');
  thief.close();
});

test.skipIf(process.platform !== 'linux')('a superseded socket gets no further query', async () => {
  const old = await listen({ respond: () => Buffer.from('old') }, '127.0.0.1', 0, silent);
  onTestFinished(() => old.close());
  const pair = findSocketPair(process.pid) ?? expect.unreachable();
  const udp = supersedeSocket(pair.udp);
  const next = await listen({ respond: () => Buffer.from('new') }, old.address, 0, silent, { ...pair, udp });
  onTestFinished(() => next.close());
  udp.stop();
  for (let i = 0; i < 20; i++) {
    const client = createSocket('udp4');
    client.send('query', old.port, old.address);
    expect(String((await once(client, 'message'))[0])).toBe('new');
    client.close();
  }
});
