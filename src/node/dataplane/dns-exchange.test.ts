import { getEventListeners } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { listen } from '../../../test/support/haproxy.ts';
import { exchangeTcp } from './dns-exchange.ts';

test('an exchange over TCP can be aborted, and leaves no listener on its signal', async () => {
  await using server = createServer((socket) => socket.on('error', () => {}).pipe(socket));
  const upstream = { address: '127.0.0.1', port: await listen(server) };
  const controller = new AbortController();
  const ask = () => exchangeTcp(upstream, Buffer.from('echo'), String, controller.signal);
  expect(await ask()).toBe('echo');
  await expect.poll(() => getEventListeners(controller.signal, 'abort')).toEqual([]);
  const pending = ask();
  controller.abort();
  await expect(pending).rejects.toThrow('aborted');
});
