/** An API server for tests that act as real clients: a whole in-memory control plane over TLS. */
import { Agent, request } from 'node:https';
import type { Auditor } from '../../src/control-plane/apiserver/audit/auditor.ts';
import { TokenFile } from '../../src/control-plane/apiserver/authentication/token-file.ts';
import { createConnector } from '../../src/control-plane/apiserver/http/connect/connector.ts';
import { testCertificate } from '../../src/control-plane/apiserver/http/server.testing.ts';
import { createHttpServer } from '../../src/control-plane/apiserver/http/server.ts';
import type { MemoryStore } from '../../src/control-plane/store/memory.ts';
import type { ControlPlane, ControlPlaneOptions } from '../../src/daemons/server/control-plane.ts';
import { tokenIssuerHandlers } from '../../src/daemons/server/token-issuer.ts';
import { errors } from '../../src/kube/api/machinery/errors.ts';
import { silent } from '../../src/lib/log.ts';
import { testControlPlane } from './memory-control-plane.ts';

// biome-ignore lint/suspicious/noExplicitAny: what a test looks into is whatever the server said.
type Json = any;

export interface Reply {
  readonly status: number;
  readonly body: Json;
  readonly bytes: Buffer;
  /** The texts of the Warning headers. */
  readonly warnings: readonly string[];
}

export interface TestApiServer extends AsyncDisposable {
  readonly port: number;
  readonly plane: ControlPlane;
  ask(method: string, path: string, body?: unknown, headers?: Readonly<Record<string, string>>): Promise<Reply>;
  /** Like `ask`, but throws if the request fails. */
  done(method: string, path: string, body?: unknown, headers?: Readonly<Record<string, string>>): Promise<Json>;
  /** Passes each watch event to `seen`. Resolves to a function that stops the watch. */
  watch(path: string, seen: (event: Json) => void, headers?: Readonly<Record<string, string>>): Promise<() => void>;
}

export interface TestApiServerOptions {
  /** The contents of a token file; enables Node and RBAC authorization. If absent, every request is allowed. */
  readonly tokens?: string;
  /** Further settings that normally come from flags. */
  readonly settings?: Partial<
    Pick<
      ControlPlaneOptions,
      'admission' | 'authentication' | 'authorization' | 'features' | 'serviceClusterIpRange' | 'registry' | 'seats'
    >
  >;
  readonly auditor?: Auditor;
  readonly store?: MemoryStore;
}

export async function startApiServer({
  tokens,
  settings,
  auditor,
  store,
}: TestApiServerOptions = {}): Promise<TestApiServer> {
  const plane = await testControlPlane({
    store,
    authorizationMode: tokens === undefined ? 'AlwaysAllow' : 'Node,RBAC',
    ...settings,
    ...(tokens !== undefined && {
      authentication: { ...settings?.authentication, tokenFile: new TokenFile(tokens, 'tokens') },
    }),
  });
  const http = createHttpServer({
    core: plane.core,
    authenticate:
      tokens === undefined
        ? () => ({ name: 'admin', groups: ['system:masters', 'system:authenticated'] })
        : plane.authenticate,
    authorizer: plane.authorizer,
    registry: settings?.registry,
    fairness: plane.fairness,
    auditor,
    tls: testCertificate(),
    log: silent,
    handlers: tokenIssuerHandlers(plane.tokens, () => '127.0.0.1:6443'),
    connector: createConnector({
      core: plane.core,
      authorizer: plane.authorizer,
      nodes: { kubeletFor: () => Promise.reject(errors.notFound({ group: '', resource: 'nodes' }, 'nobody')) },
    }),
  });
  const port = await http.listen(0, '127.0.0.1');
  const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });

  const ask: TestApiServer['ask'] = (method, path, body, headers = {}) =>
    new Promise((resolve, reject) => {
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
      const text =
        body === undefined || typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body);
      // Node omits Content-Length for a DELETE.
      const length = text === undefined ? {} : { 'content-length': Buffer.byteLength(text) };
      const sent = request(
        { host: '127.0.0.1', port, agent, method, path, headers: { 'content-type': type, ...length, ...headers } },
        async (answer) => {
          const chunks: Buffer[] = [];
          for await (const chunk of answer) chunks.push(chunk as Buffer);
          const bytes = Buffer.concat(chunks);
          const answered = bytes.toString();
          const isJson = String(answer.headers['content-type']).startsWith('application/json');
          const warnings = answer.headersDistinct.warning ?? [];
          resolve({ status: answer.statusCode ?? 0, body: isJson ? JSON.parse(answered) : answered, bytes, warnings });
        },
      );
      sent.on('error', reject);
      sent.end(text);
    });

  return {
    port,
    plane,
    ask,
    async done(method, path, body, headers) {
      const reply = await ask(method, path, body, headers);
      if (reply.status >= 300) throw new Error(`${method} ${path}: ${reply.status} ${JSON.stringify(reply.body)}`);
      return reply.body;
    },
    watch: (path, seen, headers) =>
      new Promise((resolve, reject) => {
        const sent = request({ host: '127.0.0.1', port, agent, path, headers }, (answer) => {
          let rest = '';
          answer.on('data', (chunk) => {
            const lines = (rest + chunk).split('\n');
            rest = lines.pop() ?? '';
            for (const line of lines) seen(JSON.parse(line));
          });
          answer.on('error', () => {});
          resolve(() => sent.destroy());
        });
        sent.on('error', reject);
        sent.end();
      }),
    async [Symbol.asyncDispose]() {
      agent.destroy();
      await http.close();
      await plane.close();
    },
  };
}
