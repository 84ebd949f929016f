import { type Reply, startApiServer, type TestApiServer } from '../support/test-api-server.ts';

/** The users in the token file below. */
export type Somebody = 'admin' | 'mallory' | 'editor' | 'node' | 'other-node';

const tokens = [
  'admin-token,admin,1,"system:masters"',
  'mallory-token,mallory,2,"team-a"',
  'editor-token,editor,3,"team-b"',
  'node-token,system:node:one,4,"system:nodes"',
  'other-node-token,system:node:two,5,"system:nodes"',
].join('\n');

/** The API server under attack, with authentication, authorization and admission, and clients for its users. */
export interface Target extends AsyncDisposable {
  readonly port: number;
  ask(who: Somebody, method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Reply>;
  /** Passes each watch event to `seen`. Resolves to a function that stops the watch. */
  watch(who: Somebody, path: string, seen: (event: unknown) => void): Promise<() => void>;
  /** Sends a request as the administrator, and throws if it fails. */
  done: TestApiServer['done'];
  /** Sends a request with only the given headers and no default token. */
  bare: TestApiServer['ask'];
}

export const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });

export async function startTarget(): Promise<Target> {
  const server = await startApiServer({ tokens });
  const done: Target['done'] = (method, path, body, headers) =>
    server.done(method, path, body, { ...bearer('admin-token'), ...headers });
  // No controller runs here to create the default ServiceAccount.
  await done('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } });
  return {
    port: server.port,
    ask: (who, method, path, body, headers) =>
      server.ask(method, path, body, { ...bearer(`${who}-token`), ...headers }),
    watch: (who, path, seen) => server.watch(path, seen, bearer(`${who}-token`)),
    done,
    bare: server.ask,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
