/** Anonymous memory of `skiff server` under churn. See README.md for the method. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { get } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { WebSocket } from 'ws';
import { Client, createAll } from './load.ts';
import { pod, variantOf } from './objects.ts';
import { anonymousBytes, Server, TOKEN } from './server.ts';

const REWRITES = 5000;
const REWRITES_PER_NEW_WATCHER = 10;
const PODS = 50_000;
const TEMPLATES = 16;
const SECRETS = '/api/v1/namespaces/default/secrets';
const PODS_PATH = '/api/v1/namespaces/default/pods';

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
const ignore = (): void => undefined;
const tls = { rejectUnauthorized: false };
const headers = { authorization: `Bearer ${TOKEN}` };

/** Each opens a watch that is never read, and returns what closes it. */
const stalledWatchers: readonly ((url: string, path: string) => Promise<() => void>)[] = [
  async (url, path) => {
    const request = get(url + path, { ...tls, headers, agent: false }).on('error', ignore);
    await once(request, 'response');
    return () => request.destroy();
  },
  async (url, path) => {
    const session = connect(url, tls).on('error', ignore);
    await once(session.request({ ':path': path, ...headers }).on('error', ignore), 'response');
    return () => session.destroy();
  },
  async (url, path) => {
    const socket = new WebSocket(url + path, { ...tls, headers }).on('error', ignore);
    await once(socket, 'open');
    socket.pause();
    return () => socket.terminate();
  },
];

async function send(client: Client, method: string, path: string, body?: object): Promise<Buffer> {
  const answer = await client.request(method, path, body);
  if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.body.subarray(0, 500)}`);
  return answer.body;
}

async function rewrite(server: Server, client: Client, watched: boolean): Promise<string> {
  const secret = (i: number) => ({
    metadata: { name: 'large' },
    data: { value: Buffer.alloc(750_000, `${i},`).toString('base64') },
  });
  await send(client, 'POST', SECRETS, secret(0));
  const before = anonymousBytes(server.pid);
  let peak = before;
  const closers: (() => void)[] = [];
  const reader = watched
    ? get(`${server.url}${SECRETS}?watch=1`, { ...tls, headers }, (response) => response.resume()).on('error', ignore)
    : undefined;
  for (let i = 1; i <= REWRITES; i++) {
    await send(client, 'PUT', `${SECRETS}/large`, secret(i));
    peak = Math.max(peak, anonymousBytes(server.pid));
    const open = stalledWatchers[closers.length % stalledWatchers.length];
    if (open && watched && i % REWRITES_PER_NEW_WATCHER === 0)
      closers.push(await open(server.url, `${SECRETS}?watch=1`));
  }
  const added = anonymousBytes(server.pid) - before;
  if (reader?.destroyed) throw new Error('the server ended the watch that kept reading');
  reader?.destroy();
  for (const close of closers) close();
  return `${megabytes(added)} added, ${megabytes(peak - before)} at the peak (target: under 150 MB)`;
}

async function deletePods(server: Server, client: Client): Promise<string> {
  const idle = anonymousBytes(server.pid);
  await createAll(client, PODS_PATH, PODS, 128, (i) => variantOf(pod, i % TEMPLATES));
  const loaded = anonymousBytes(server.pid);
  for (let i = 0; i < TEMPLATES; i++) await send(client, 'DELETE', `${PODS_PATH}?labelSelector=variant%3Dv${i}`);
  if (!(await send(client, 'GET', PODS_PATH)).includes('"items":[]')) throw new Error('pods are left');
  await sleep(120_000);
  const after = anonymousBytes(server.pid);
  const figures = `${megabytes(idle)} idle, ${megabytes(loaded)} loaded, ${megabytes(after)} two minutes after deletion`;
  return `${figures}: ${(after / idle).toFixed(2)} times idle (target: at most 2)`;
}

const rows: Readonly<Record<string, (server: Server, client: Client) => Promise<string>>> = {
  rewrite: (server, client) => rewrite(server, client, false),
  'rewrite-watched': (server, client) => rewrite(server, client, true),
  'delete-pods': deletePods,
};

const { positionals, values } = parseArgs({ allowPositionals: true, options: { 'etcd-servers': { type: 'string' } } });
for (const name of positionals.length > 0 ? positionals : Object.keys(rows)) {
  const measure = rows[name];
  if (!measure) throw new Error(`unknown row ${name}; choose from ${Object.keys(rows).join(', ')}`);
  const server = await Server.start('', values['etcd-servers'] ? ['--etcd-servers', values['etcd-servers']] : []);
  const client = new Client(server.url);
  try {
    await sleep(30_000);
    console.log(`${name}: ${await measure(server, client)}`);
  } finally {
    client.close();
    await server.stop();
  }
}
