/**
 * Runs in the cluster's network namespace: ingress-load.ts ADDRESS. Serves a WebSocket echo at ADDRESS:9000, prints "ready" once
 * sockets through the Ingress "echo.localhost" are open, and requests "web.localhost" until its input ends. Then it prints a
 * LoadResult.
 */
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket, WebSocketServer } from 'ws';
import { send } from '../support/haproxy.ts';

export interface LoadResult {
  readonly requests: number;
  readonly failures: readonly string[];
  readonly pods: readonly string[];
  readonly certificates: readonly unknown[];
}

const failures: string[] = [];
const pods = new Set<string>();
const certificates = new Set<unknown>();
let requests = 0;
let ended = false;

new WebSocketServer({ host: process.argv[2], port: 9000 }).on('connection', (socket) =>
  socket.on('message', (data) => socket.send(data)),
);

async function openSocket(url: string): Promise<WebSocket> {
  for (;;) {
    const socket = new WebSocket(url, { headers: { host: 'echo.localhost' }, rejectUnauthorized: false });
    if (await once(socket, 'open').catch(() => false)) return socket.on('close', () => failures.push(`${url} closed`));
    await sleep(100);
  }
}

async function echo(socket: WebSocket): Promise<void> {
  while (!ended) {
    socket.send('ping');
    await once(socket, 'message', { signal: AbortSignal.timeout(20_000) }).catch(() => failures.push('no echo'));
    await sleep(50);
  }
}

async function request(port: number, options: https.RequestOptions): Promise<void> {
  for (; !ended; await sleep(10)) {
    try {
      const { status, body, certificate } = await send(port, '/', { ...options, headers: { host: 'web.localhost' } });
      if (status !== 200) throw new Error(`status ${status}`);
      requests++;
      pods.add(body.trim());
      if (certificate) certificates.add(certificate);
    } catch (error) {
      failures.push(`${new Date().toISOString()} port ${port}: ${error}`);
    }
  }
}

const sockets = await Promise.all(['ws://127.0.0.1', 'wss://127.0.0.1'].map(openSocket));
const servername = 'web.localhost';
const work = [
  ...sockets.map(echo),
  request(80, {}),
  request(80, { agent: new http.Agent({ keepAlive: true }) }),
  request(443, { servername }),
  request(443, { servername, agent: new https.Agent({ keepAlive: true }) }),
];
console.log('ready');
await once(process.stdin.resume(), 'end');
ended = true;
await Promise.all(work);
console.log(
  JSON.stringify({ requests, failures, pods: [...pods], certificates: [...certificates] } satisfies LoadResult),
);
process.exit();
