import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testServerCertificate } from '../support/x509-testing.ts';
import { Raw } from './raw.ts';
import { startTarget, type Target } from './target.ts';

let target: Target;
const VALUE = 'aSBhbSBhIHNlY3JldA==';
beforeAll(async () => {
  target = await startTarget();
  await target.done('POST', '/api/v1/namespaces/kube-system/secrets', { metadata: { name: 's' }, data: { a: VALUE } });
  await target.done('POST', '/api/v1/namespaces', { metadata: { name: 'team-a' } });
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  await target.done('POST', `${rbac}/namespaces/team-a/rolebindings`, {
    metadata: { name: 'mallory' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'admin' },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'mallory' }],
  });
});
afterAll(() => target[Symbol.asyncDispose]());

const request = (line: string, ...headers: readonly string[]) =>
  `${[`${line} HTTP/1.1`, 'Host: a', 'Authorization: Bearer mallory-token', 'Connection: close', ...headers].join('\r\n')}\r\n\r\n`;

describe('requests that authorization and routing could parse differently', () => {
  it.each([
    '/api/v1/namespaces/team-a/../kube-system/secrets/s',
    '/api/v1/namespaces/team-a/%2e%2e/kube-system/secrets/s',
    '/api/v1/namespaces/team-a/..%2fkube-system/secrets/s',
    '/api/v1/namespaces/team-a%2f..%2fkube-system/secrets/s',
    '//api/v1/namespaces/kube-system/secrets/s',
    '/./api/v1/namespaces/kube-system/secrets/s',
    '/api//v1/namespaces/kube-system/secrets/s',
    '/api/v1/namespaces/kube-system//secrets/s',
    '/api/v1/namespaces/kube-system/secrets/s/',
    '/api/v1/namespaces/kube-system/secrets/s%00',
    '/api/v1/namespaces/kube-system/secrets;/s',
    '/api/v1/namespaces/KUBE-SYSTEM/secrets/s',
    '/API/V1/namespaces/kube-system/secrets/s',
    '/api/v1/namespaces/team-a/secrets/..%2f..%2fkube-system%2fsecrets%2fs',
    '/api/v1/namespaces/team-a/secrets/%2e%2e/%2e%2e/kube-system/secrets/s',
    '/healthz/../api/v1/namespaces/kube-system/secrets/s',
    '/openapi/v2/..%2f..%2fapi/v1/namespaces/kube-system/secrets/s',
    '/api/v1/namespaces/kube-system/secrets/s/status',
    '/api/v1/watch/namespaces/kube-system/secrets/s?timeoutSeconds=1',
    '/api/v1/watch/secrets?timeoutSeconds=1',
    '/api/v1/secrets?fieldSelector=metadata.namespace%3Dteam-a',
    '/api/v1/namespaces//secrets',
    '/api/v1/namespaces/%2a/secrets',
    'https://a/api/v1/namespaces/kube-system/secrets/s',
    'https://a@b/api/v1/namespaces/kube-system/secrets/s',
    '/api/v1/namespaces/kube-system/secrets/s#/../..',
    '/logs/../etc/passwd',
    '/static/..%2f..%2fetc/passwd',
  ])('leak nothing through the path %s', async (path) => {
    const answer = await Raw.once(target.port, request(`GET ${path}`));
    expect(answer).toMatch(/^HTTP\/1\.1 (301|307|400|403|404|405|406) /);
    expect(answer).not.toContain(VALUE);
    expect(answer).not.toContain('root:');
  });

  it.each([
    '/version?x=/../api/v1/namespaces/kube-system/secrets/s',
    '/api/v1/namespaces/team-a/secrets?namespace=kube-system',
  ])('leak nothing through the query %s', async (path) => {
    expect(await Raw.once(target.port, request(`GET ${path}`))).not.toContain(VALUE);
  });

  it('cannot bypass resourceNames with a field selector', async () => {
    const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system';
    const rules = [
      { apiGroups: [''], resources: ['secrets'], resourceNames: ['hers'], verbs: ['get', 'list', 'watch'] },
    ];
    await target.done('POST', `${rbac}/roles`, { metadata: { name: 'one-secret' }, rules });
    await target.done('POST', `${rbac}/rolebindings`, {
      metadata: { name: 'one-secret' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'one-secret' },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'mallory' }],
    });
    await target.done('POST', '/api/v1/namespaces/kube-system/secrets', { metadata: { name: 'hers' } });
    const list = (selector: string, more = '') => {
      const query = `fieldSelector=${encodeURIComponent(selector)}${more}`;
      return Raw.once(target.port, request(`GET /api/v1/namespaces/kube-system/secrets?${query}`));
    };
    await expect.poll(() => list('metadata.name=hers')).toMatch(/^HTTP\/1\.1 200 /);
    for (const selector of [
      'type!=x\\,metadata.name=hers',
      'metadata.name!=x\\,metadata.name=hers',
      'metadata.name!=\\,metadata.name==hers',
      'type!=x\\,metadata.name\\=hers',
      'metadata.name!=hers',
      ' ,metadata.name=hers\\,',
      'metadata.name=hers,metadata.name=s',
      'metadata.name=s,metadata.name=hers',
    ]) {
      for (const more of ['', '&watch=true&timeoutSeconds=1', '&fieldSelector=', '&fieldSelector=metadata.name%3Ds'])
        expect(await list(selector, more), `${selector}${more}`).not.toContain(VALUE);
    }
  });

  it('cannot leave the namespace with a forged continue token', async () => {
    const from = (start: string) =>
      Buffer.from(JSON.stringify({ v: 'meta.k8s.io/v1', rv: -1, start })).toString('base64url');
    for (const start of ['../kube-system/', '..', 'a/../../kube-system/s', '/../kube-system/s', 'a\0', '\uffff', '0']) {
      const { body } = await target.ask(
        'mallory',
        'GET',
        `/api/v1/namespaces/team-a/secrets?limit=5&continue=${from(start)}`,
      );
      expect(JSON.stringify(body), start).not.toContain(VALUE);
    }
  });

  it.each(['TRACE', 'CONNECT', 'TRACK', 'PROPFIND', 'get', 'SECRETS'])(
    'are rejected with the method %s',
    async (method) => {
      const answer = await Raw.once(target.port, request(`${method} /api/v1/namespaces/kube-system/secrets/s`));
      expect(answer).toMatch(/^(HTTP\/1\.1 4\d\d |$)/);
      expect(answer).not.toContain(VALUE);
      // The response must not echo the request, which contains the token.
      expect(answer).not.toContain('mallory-token');
    },
  );

  it.each([
    'X-HTTP-Method-Override: DELETE',
    'X-HTTP-Method: DELETE',
    'X-Method-Override: DELETE',
    'X-Original-URL: /api/v1/namespaces/kube-system/secrets/s',
    'X-Rewrite-URL: /api/v1/namespaces/kube-system/secrets/s',
    'X-Forwarded-Prefix: /api/v1/namespaces/kube-system/secrets/s',
  ])('ignore the override header %s', async (header) => {
    const answer = await Raw.once(target.port, request('GET /api/v1/namespaces/team-a/secrets', header));
    expect(answer).toMatch(/^HTTP\/1\.1 200 /);
    expect(answer).not.toContain(VALUE);
    await target.done('GET', '/api/v1/namespaces/kube-system/secrets/s');
  });
});

describe('request smuggling', () => {
  const inner =
    'GET /api/v1/namespaces/kube-system/secrets/s HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer admin-token\r\n\r\n';
  const outer = 'POST /api/v1/namespaces/team-a/configmaps';

  it.each<readonly [string, string]>([
    ['two lengths', request(outer, 'Content-Length: 0', `Content-Length: ${inner.length}`) + inner],
    [
      'a length and chunks',
      `${request(outer, `Content-Length: ${inner.length + 5}`, 'Transfer-Encoding: chunked')}0\r\n\r\n${inner}`,
    ],
    ['chunks by another name', `${request(outer, 'Transfer-Encoding: xchunked')}0\r\n\r\n${inner}`],
    ['chunks twice', `${request(outer, 'Transfer-Encoding: chunked, identity')}0\r\n\r\n${inner}`],
    ['a length with a sign', request(outer, 'Content-Length: +0') + inner],
    ['a header with a space', request(outer, 'Content-Length : 0') + inner],
    ['a folded header', request(outer, 'X: a\r\n Content-Length: 0') + inner],
    ['a line that ends with one byte', request(outer, 'X: a\nContent-Length: 0') + inner],
    ['a zero byte in a header', request(outer, 'X: a\0Content-Length: 0') + inner],
    ['a chunk with a length of its own', `${request(outer, 'Transfer-Encoding: chunked')}-1\r\n${inner}`],
  ])('fails with %s', async (_what, text) => {
    const answer = await Raw.once(target.port, text);
    expect(answer.match(/HTTP\/1\.1 /g)?.length ?? 0).toBeLessThanOrEqual(1);
    expect(answer).not.toContain(VALUE);
  });

  it('requests on one connection are authenticated separately', async () => {
    const raw = await Raw.open(target.port, 'http/1.1');
    const get = (token: string, connection: string) =>
      `GET /api/v1/namespaces/kube-system/secrets/s HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${token}\r\nConnection: ${connection}\r\n\r\n`;
    raw.socket.write(
      get('admin-token', 'keep-alive') + get('mallory-token', 'keep-alive') + get('admin-token', 'close'),
    );
    await raw.ended;
    expect([...raw.text.matchAll(/HTTP\/1\.1 (\d+) /g)].map(([, status]) => status)).toEqual(['200', '403', '200']);
  });
});

describe('proxies', () => {
  it.each(['http:169.254.169.254:80', 'http:127.0.0.1:22', 'http:localhost:80', 'https:[::1]:443', '..%2f..%2fnodes'])(
    'reach only pods, nodes and Services: %s',
    async (name) => {
      for (const kind of ['services', 'pods']) {
        const { status } = await target.ask('mallory', 'GET', `/api/v1/namespaces/team-a/${kind}/${name}/proxy/`);
        expect([400, 403, 404, 503], `${kind}/${name}`).toContain(status);
      }
      expect((await target.ask('mallory', 'GET', `/api/v1/nodes/${name}/proxy/`)).status).not.toBe(200);
    },
  );

  it('deny exec on a node to a user with only "get" on nodes/proxy', async () => {
    const rbac = '/apis/rbac.authorization.k8s.io/v1';
    const rules = [{ apiGroups: [''], resources: ['nodes/proxy'], verbs: ['get'] }];
    await target.done('POST', `${rbac}/clusterroles`, { metadata: { name: 'monitoring' }, rules });
    await target.done('POST', `${rbac}/clusterrolebindings`, {
      metadata: { name: 'monitoring' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'monitoring' },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'mallory' }],
    });
    const line = 'GET /api/v1/nodes/one/proxy/exec/team-a/p/c?command=id&output=1';
    await expect.poll(() => Raw.once(target.port, request(line))).toMatch(/^HTTP\/1\.1 404 /);
    const upgrade = [
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
    ];
    const text = request(line, ...upgrade).replace('Connection: close\r\n', '');
    expect(await Raw.once(target.port, text)).toMatch(/^HTTP\/1\.1 403 /);
  });

  it('cannot target Endpoints with loopback, link-local or multicast addresses', async () => {
    for (const ip of ['127.0.0.1', '169.254.169.254', '0.0.0.0', '224.0.0.1', '::1']) {
      const endpoints = { metadata: { name: 'e' }, subsets: [{ addresses: [{ ip }], ports: [{ port: 80 }] }] };
      expect((await target.ask('admin', 'POST', '/api/v1/namespaces/team-a/endpoints', endpoints)).status, ip).toBe(
        422,
      );
    }
  });
});

describe('webhooks behind Services', () => {
  it('send no AdmissionReview to a backend that fails the TLS handshake', async () => {
    const heard: string[] = [];
    const plain = createServer((socket) => {
      socket.on('error', () => {});
      socket.on('data', (data) => {
        heard.push(data.toString('latin1'));
        socket.end('HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nsecret-key');
      });
    });
    await new Promise<void>((resolve) => plain.listen(0, '127.0.0.1', resolve));
    const { port } = plain.address() as AddressInfo;
    const { ca } = testServerCertificate({ ips: [] });
    const service = { namespace: 'team-a', name: 'hook', port };
    await target.done('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
      metadata: { name: 'hook' },
      webhooks: [
        {
          name: 'hook.example.com',
          clientConfig: { service, caBundle: Buffer.from(ca).toString('base64') },
          rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }],
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
        },
      ],
    });
    const spec = { type: 'ExternalName', externalName: 'localhost' };
    const made = await target.ask('mallory', 'POST', '/api/v1/namespaces/team-a/services', {
      metadata: { name: 'hook' },
      spec,
    });
    expect(made.status).toBe(201);
    const secret = { metadata: { name: 'new' }, data: { a: VALUE } };
    const { status, body } = await target.ask('admin', 'POST', '/api/v1/namespaces/kube-system/secrets', secret);
    expect([status, JSON.stringify(body)]).toEqual([500, expect.not.stringContaining('secret-key')]);
    expect(heard.join()).not.toContain(VALUE);
    expect(heard.join()).not.toContain('AdmissionReview');
    plain.close();
  });
});
