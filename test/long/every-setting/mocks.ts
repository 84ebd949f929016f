// The webhooks, registries and OIDC issuer that the cluster calls. They run in this process, behind Unix sockets.
import { once } from 'node:events';
import { createServer } from 'node:https';
import { connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Machine } from '../../support/hosts/machines.ts';
import { startIssuer } from '../../support/oidc-issuer.ts';
import { testServerCertificate } from '../../support/x509-testing.ts';

export const ADDRESS = '192.168.1.10';
export const WEBHOOK_URL = 'https://127.0.0.1:9001';
export const ISSUER_URL = 'https://127.0.0.1:9000';
/** They lead to the same server, and containerd has settings for each. */
export const registries = { mirror: `${ADDRESS}:9002`, insecure: `${ADDRESS}:9003`, trusted: `${ADDRESS}:9004` };

interface Call {
  readonly url: string;
  readonly body: string;
}

function answer({ url, body }: Call, earlier: readonly Call[]): [number, object] {
  if (url === '/audit') return [body.includes('flaky') && !earlier.some((call) => call.body === body) ? 500 : 200, {}];
  if (url !== '/authenticate' && url !== '/authorize') return [404, {}];
  const { apiVersion, kind, spec } = JSON.parse(body);
  const status = spec.token
    ? { authenticated: spec.token.startsWith('hooked'), user: { username: 'hooked' } }
    : { allowed: spec.user.startsWith('allowed') };
  return [200, { apiVersion, kind, status }];
}

/** Runs on the machine, and joins each pair of a listener and a target. */
const relay = (pairs: readonly (readonly [object, object])[]) => `
  const net = require("net");
  for (const [listener, target] of ${JSON.stringify(pairs)})
    net.createServer({ noDelay: true }, (client) => {
      const server = net.connect({ ...target, noDelay: true });
      for (const [from, to] of [[client, server], [server, client]]) from.on("error", () => {}).on("close", () => to.end()).pipe(to);
    }).listen(listener);
  setImmediate(() => console.log("ready"));`;

export async function startMocks(machine: Machine) {
  const socket = (name: string) => ({ path: join(machine.dir, `${name}.sock`) });
  const calls: Call[] = [];
  const { ca, ...pair } = testServerCertificate({ ips: ['127.0.0.1', ADDRESS] });
  const server = createServer(pair, async (request, response) => {
    const call = { url: request.url?.split('?')[0] ?? '', body: await text(request).catch(() => '') };
    const [code, body] = call.body || request.method !== 'POST' ? answer(call, calls) : [400, {}];
    calls.push(call);
    response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }).listen(socket('mock'));
  const issuer = await startIssuer();
  issuer.discovery = { issuer: ISSUER_URL, jwks_uri: `${ISSUER_URL}/keys` };
  issuer.addKey('ec', 'P-256');
  const toIssuer = createTcpServer((client) => {
    const target = connect(Number(new URL(issuer.url).port), '127.0.0.1').on('error', () => client.destroy());
    client
      .on('error', () => target.destroy())
      .pipe(target)
      .pipe(client);
  }).listen(socket('issuer'));
  const script = relay([
    [socket('api'), { host: ADDRESS, port: 6443 }],
    [{ port: 9000 }, socket('issuer')],
    ...[9001, 9002, 9003, 9004].map((port): [object, object] => [{ port }, socket('mock')]),
  ]);
  await once(machine.spawn(`exec node -e '${script}'`).stdout, 'data');
  return {
    ca,
    issuer,
    /** Leads to the API server. */
    apiSocket: socket('api').path,
    /** The requests whose URL or body has the text. */
    callsWith: (marker: string) => calls.filter(({ url, body }) => url.includes(marker) || body.includes(marker)),
    async close() {
      server.close().closeAllConnections();
      toIssuer.close();
      await issuer.close();
    },
  };
}
