/** The API server's z-pages, profiles and traces, from its flags. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { createServer, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { silent } from '../../src/lib/log.ts';
import { parseApiServerFlags } from '../../src/testing/envtest/flags.ts';
import { startTestApiServer } from '../../src/testing/envtest/server.ts';
import { freePort } from '../support/free-port.ts';
import { sampledBy, startCollector } from '../support/otlp-collector.ts';
import { testServerCertificate } from '../support/x509-testing.ts';

const dir = mkdtempSync(join(tmpdir(), 'skiff-inspection-'));
afterAll(() => rmSync(dir, { recursive: true }));
const { ca, cert, key } = testServerCertificate({ dns: ['peer.default.svc'], ips: ['127.0.0.1'] });
const caBundle = Buffer.from(ca).toString('base64');

function write(name: string, content: string): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}
write('apiserver.crt', cert);
write('apiserver.key', key);
const tokens = write(
  'tokens',
  'admin-token,admin,1,system:masters\nmonitor-token,monitor,2,system:monitoring\njane-token,jane,3\n',
);

const tracingFlag = (fields: string) =>
  `--tracing-config-file=${write('tracing', `apiVersion: apiserver.config.k8s.io/v1\nkind: TracingConfiguration\n${fields}`)}`;

async function start(...args: string[]) {
  const port = await freePort();
  const own = [`--secure-port=${port}`, '--bind-address=127.0.0.1', `--cert-dir=${dir}`, `--token-auth-file=${tokens}`];
  const flags = parseApiServerFlags([...own, '--authorization-mode=RBAC', ...args]);
  const server = await startTestApiServer({ flags, log: silent });
  onTestFinished(() => server.stop());
  async function ask(user: string, path: string, more: Record<string, string> = {}, body?: object) {
    const headers = { authorization: `Bearer ${user}-token`, ...more };
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      request({ host: '127.0.0.1', port, path, method: body ? 'POST' : 'GET', headers, ca, agent: false }, resolve)
        .on('error', reject)
        .end(JSON.stringify(body)),
    );
    return `${response.statusCode} ${await text(response)}`;
  }
  const codes = (user: string, ...paths: string[]) =>
    Promise.all(paths.map(async (path) => Number((await ask(user, path)).slice(0, 3))));
  return { ask, codes, stop: () => server.stop() };
}

const PATHS = ['/statusz', '/flagz', '/debug/pprof/profile?seconds=1'];

test('monitoring may read the z-pages, and only an administrator may profile, also past the request timeout', async () => {
  const { ask, codes } = await start('--request-timeout=900ms', '--etcd-prefix=https://root:hunter2@etcd');
  expect(await codes('jane', ...PATHS)).toEqual([403, 403, 403]);
  expect(await codes('monitor', ...PATHS)).toEqual([200, 200, 403]);
  expect(await codes('admin', ...PATHS)).toEqual([200, 200, 200]);
  expect(await ask('monitor', '/flagz')).toContain('\netcd-prefix=CLASSIFIED\nrequest-timeout=900ms\n');
});

test('flags turn them off, also in the role of monitoring', async () => {
  const { codes } = await start('--profiling=false', '--feature-gates=ComponentFlagz=false');
  expect(await codes('admin', ...PATHS)).toEqual([200, 404, 404]);
  expect(await codes('monitor', '/statusz', '/flagz')).toEqual([200, 403]);
});

test('an invalid TracingConfiguration stops the start', async () => {
  await expect(start(tracingFlag('samplingRate: 1'))).rejects.toThrow(
    /--tracing-config-file: .*unknown field "samplingRate"/,
  );
});

test('only administrators and monitoring force sampling, and spans hold no secret', async () => {
  using collector = await startCollector();
  const { ask, stop } = await start(tracingFlag(`endpoint: ${collector.endpoint}`));
  const headers = sampledBy('ab'.repeat(16));
  for (const user of ['jane', 'nobody']) await ask(user, '/version', headers);
  await ask('admin', '/version');
  await ask('monitor', '/metrics', headers);
  await ask('admin', '/api/v1/namespaces/default/secrets?fieldManager=me', headers, {
    metadata: { name: 'login' },
    stringData: { password: 'hunter2' },
  });
  await ask('admin', '/api/v1/namespaces/default/pods/web/exec?command=hunter2', headers);
  await ask('admin', '/api/v1/namespaces/default/pods/web/proxy/reset/hunter2?key=hunter2', headers);
  await stop();
  expect(
    collector.spans.map(({ name, attributes }) => [name, attributes['http.target'] ?? attributes.verb]).sort(),
  ).toEqual([
    ['Create', 'POST'],
    ['GET /api/v1/namespaces/{:namespace}/pods/{:name}/exec', '/api/v1/namespaces/default/pods/web/exec'],
    ['GET /api/v1/namespaces/{:namespace}/pods/{:name}/proxy', '/api/v1/namespaces/default/pods/web/proxy'],
    ['GET', '/metrics'],
    ['POST /api/v1/namespaces/{:namespace}/secrets', '/api/v1/namespaces/default/secrets?fieldManager=me'],
  ]);
  expect(JSON.stringify(collector.spans)).not.toMatch(/hunter2|-token/);
});

test('webhooks and aggregated APIs continue the trace', async () => {
  using collector = await startCollector();
  const received = new Map<string | undefined, IncomingHttpHeaders>();
  const peer = createServer({ cert, key }, async (incoming, response) => {
    received.set(incoming.url?.split('?')[0], incoming.headers);
    const { apiVersion, kind, request: review } = JSON.parse((await text(incoming)) || '{}');
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ apiVersion, kind, response: { uid: review?.uid, allowed: true } }));
  });
  const port = await freePort();
  await once(peer.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => peer.close().closeAllConnections());
  const { ask, stop } = await start(tracingFlag(`endpoint: ${collector.endpoint}`));
  const create = async (path: string, name: string, fields: object) =>
    expect(await ask('admin', path, {}, { metadata: { name }, ...fields })).toMatch(/^201 /);
  const service = { namespace: 'default', name: 'peer', port };
  await create('/api/v1/namespaces/default/services', 'peer', {
    spec: { type: 'ExternalName', externalName: '127.0.0.1' },
  });
  await create('/apis/apiregistration.k8s.io/v1/apiservices', 'v1.peer.test', {
    spec: { group: 'peer.test', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service, caBundle },
  });
  const webhook = {
    name: 'check.peer.test',
    clientConfig: { url: `https://127.0.0.1:${port}/hunter2`, caBundle },
    rules: [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'] }],
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
  };
  await create('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', 'check', {
    webhooks: [webhook],
  });
  const THINGS = '/apis/peer.test/v1/things';
  await expect.poll(() => ask('admin', THINGS), { timeout: 30_000 }).toMatch(/^200 /);
  const traceId = 'cd'.repeat(16);
  const headers = { ...sampledBy(traceId), baggage: 'team=a' };
  await ask('admin', THINGS, headers);
  await ask('admin', '/api/v1/namespaces/default/secrets', headers, { metadata: { name: 'a' } });
  await stop();

  const ancestry = (id: string | undefined): string[] => {
    const span = collector.spans.find((one) => one.id === id && one.traceId === traceId);
    return span ? [...ancestry(span.parentId), span.name] : [];
  };
  const parentsAt = (path: string) => ancestry(String(received.get(path)?.traceparent).split('-')[2]);
  expect(parentsAt(THINGS)).toEqual(['GET /apis/peer.test/v1/things', 'HTTP GET']);
  expect(parentsAt('/hunter2')).toEqual([
    'POST /api/v1/namespaces/{:namespace}/secrets',
    'Create',
    'Call validating webhook',
    'HTTP POST',
  ]);
  expect(received.get('/hunter2')?.baggage).toBe('team=a');
  expect(JSON.stringify(collector.spans)).not.toContain('hunter2');
});
