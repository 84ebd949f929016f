import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { answerTestPod, askAgent, INBOUND_BLOCKED, LARGE_PACKETS_LOST } from './status-exchange.ts';

const host = '127.0.0.1';

async function listen(onConnection: (socket: Socket) => void) {
  const server = createServer(onConnection).listen(0, host);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  return { server, port: typeof address === 'object' && address ? address.port : 0 };
}

const ask = async (agent: (socket: Socket) => void, timeoutMs = 10_000) =>
  askAgent({ host, port: (await listen(agent)).port }, timeoutMs);

test('passes once the agent has connected to the pod', async () => {
  let calls = 0;
  const pod = await listen((socket) => void (socket.destroy() && calls++));
  await ask((socket) => answerTestPod(socket, pod.port));
  await expect.poll(() => calls).toBe(1);
});

test('fails if the agent cannot connect to the pod', async () => {
  const pod = await listen(() => {});
  await once(pod.server.close(), 'close');
  await expect(ask((socket) => answerTestPod(socket, pod.port))).rejects.toThrow(INBOUND_BLOCKED);
});

test('fails if only the first, small segment arrives', async () => {
  await expect(ask((socket) => socket.resume().write('.'), 1000)).rejects.toThrow(LARGE_PACKETS_LOST);
});

test.each<[string, (socket: Socket) => void]>([
  ['of an earlier release', (socket) => socket.destroy()],
  ['that is suspended', (socket) => socket.resume()],
])('does not blame the network for an agent %s', async (_, agent) => {
  await expect(ask(agent, 500)).resolves.toBeUndefined();
});
