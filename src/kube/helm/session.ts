import type { Clock } from '../../lib/async/clock.ts';
import { proxyVariables } from '../../lib/net/proxy/current.ts';
import { addressOf, joinExceptions } from '../../lib/net/proxy/variables.ts';
import { namespaces } from '../api/core/v1.gen.ts';
import { isNotFound } from '../api/machinery/errors.ts';
import type { Client } from '../client/client.ts';
import type { ClientConfig } from '../client/http/config.ts';
import { createHttpClient } from '../client/http/http-client.ts';
import type { Helm } from './helm.ts';
import { type Workspace, withWorkspace } from './workspace.ts';

/** Helm and an API client with the same credentials, in one namespace. */
export interface Session {
  readonly helm: Helm;
  readonly client: Client;
  readonly workspace: Workspace;
  readonly namespace: string;
  /** The longest YAML document that may be parsed. A server sets it, because parsing blocks its other clients. */
  readonly maxParsedLength?: number;
}

export interface SessionOptions extends Pick<Session, 'maxParsedLength'> {
  readonly helm: Helm;
  readonly config: ClientConfig;
  readonly namespace: string;
  readonly clock: Clock;
}

/** These would override the kubeconfig, and send Helm to another cluster than the client. */
const OVERRIDES = [
  'APISERVER',
  'ASGROUPS',
  'ASUSER',
  'CAFILE',
  'CONTEXT',
  'INSECURE_SKIP_TLS_VERIFY',
  'TLS_SERVER_NAME',
  'TOKEN',
];

export function withSession<T>(options: SessionOptions, work: (session: Session) => Promise<T>): Promise<T> {
  const { config, namespace, clock, maxParsedLength } = options;
  return withWorkspace(async (workspace) => {
    const env = {
      ...Object.fromEntries(OVERRIDES.map((name) => [`HELM_KUBE${name}`, undefined])),
      KUBECONFIG: await workspace.write('kubeconfig', await kubeconfigOf(config)),
      HELM_NAMESPACE: namespace,
      // Helm must take the client's way to the server. The kubeconfig names the proxy, if there is one.
      NO_PROXY: joinExceptions(proxyVariables().NO_PROXY, addressOf(new URL(config.server)).host),
    };
    const client = createHttpClient({ config, userAgent: 'skiff-package', clock });
    try {
      const helm = options.helm.with({ env, cwd: workspace.dir });
      return await work({ helm, client, workspace, namespace, maxParsedLength });
    } finally {
      await client.close();
    }
  });
}

/** Helm's --create-namespace needs the right to create one even if it exists. */
export const lacksNamespace = ({ client, namespace }: Session): Promise<boolean> =>
  client
    .resource(namespaces)
    .get('', namespace)
    .then(() => false, isNotFound);

async function kubeconfigOf(config: ClientConfig): Promise<string> {
  const base64 = (pem: string | undefined) => pem && Buffer.from(pem).toString('base64');
  const name = 'skiff';
  const cluster = {
    server: config.server,
    'certificate-authority-data': config.insecureSkipTlsVerify ? undefined : base64(config.ca),
    'proxy-url': config.proxyUrl?.replace(/^socks5h/, 'socks5'),
    'tls-server-name': config.serverName,
    'insecure-skip-tls-verify': config.insecureSkipTlsVerify,
  };
  const user = {
    'client-certificate-data': base64(config.cert),
    'client-key-data': base64(config.key),
    token: typeof config.token === 'function' ? await config.token() : config.token,
    username: config.username,
    password: config.password,
    as: config.impersonate?.user,
    'as-uid': config.impersonate?.uid,
    'as-groups': config.impersonate?.groups,
    'as-user-extra': config.impersonate?.extra,
  };
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': name,
    clusters: [{ name, cluster }],
    users: [{ name, user }],
    contexts: [{ name, context: { cluster: name, user: name } }],
  });
}
