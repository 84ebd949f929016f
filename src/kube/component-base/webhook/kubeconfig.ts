import { dirname, resolve } from 'node:path';
import { readTextFile } from '../../../lib/fs/text-file.ts';
import { KubeconfigDocument } from '../../client/http/kubeconfig-document.ts';
import { followPemFiles } from '../../client/http/pem-files.ts';
import { isJsonObject, type JsonObject } from '../../schema/json/json.ts';

/** The credentials that the API server presents to a webhook. */
export interface KubeconfigUser {
  /** PEM: the client's certificate and key. */
  readonly cert?: string;
  readonly key?: string;
  /** Returns the Authorization header. A token file is reread periodically. */
  readonly authorization?: () => string;
}

/** Address and credentials of a webhook. */
export interface WebhookKubeconfig extends KubeconfigUser {
  /** "https://HOST:PORT/PATH", used verbatim. */
  readonly server: string;
  /** PEM. Default: the system's trust store. */
  readonly ca?: string;
  readonly serverName?: string;
  readonly proxyUrl?: string;
  readonly insecureSkipTlsVerify?: boolean;
}

/**
 * Reads the cluster and user of a webhook kubeconfig's current context. Supports client certificates, tokens, token
 * files and passwords, but not exec plugins. Throws a ConfigurationError that names `flag`.
 * https://kubernetes.io/docs/reference/access-authn-authz/webhook/
 */
export function readWebhookKubeconfig(path: string, flag: string): WebhookKubeconfig {
  const config = open(path, flag);
  const contextName = config.string(config.root, 'current-context');
  if (contextName === undefined) throw config.error('current-context must be set');
  const context = config.entry('context', contextName);
  const cluster = config.entry('cluster', config.string(context, 'cluster') ?? '');
  const server = config.string(cluster, 'server');
  if (server === undefined || !URL.canParse(server))
    throw config.error(`cluster "${config.string(context, 'cluster')}" has no server`);
  const serverName = config.string(cluster, 'tls-server-name');
  const proxyUrl = config.proxyUrl(cluster);
  return Object.assign(userOf(config, config.string(context, 'user'), cluster), {
    server,
    ...(proxyUrl && { proxyUrl }),
    ...(serverName !== undefined && { serverName }),
    ...(cluster['insecure-skip-tls-verify'] === true && { insecureSkipTlsVerify: true }),
  });
}

/**
 * Reads all users of a kubeconfig, and the current context's user name, for webhooks whose credentials are looked up by
 * host name. Throws a ConfigurationError.
 */
export function readKubeconfigUsers(
  path: string,
  flag: string,
): { readonly users: ReadonlyMap<string, KubeconfigUser>; readonly current: string | undefined } {
  const config = open(path, flag);
  const users = new Map<string, KubeconfigUser>();
  for (const entry of Array.isArray(config.root.users) ? config.root.users : []) {
    const name = isJsonObject(entry) ? config.string(entry, 'name') : undefined;
    if (name === undefined) throw config.error('a user has no name');
    users.set(name, userOf(config, name));
  }
  const contextName = config.string(config.root, 'current-context');
  const context = contextName === undefined ? {} : config.entry('context', contextName);
  return { users, current: config.string(context, 'user') };
}

const open = (path: string, flag: string) =>
  new KubeconfigDocument(readTextFile(path, flag), `${flag}: ${path}`, dirname(resolve(path)));

/** With the CA of `cluster`. */
function userOf(config: KubeconfigDocument, name: string | undefined, cluster: JsonObject = {}): KubeconfigUser {
  const user = name === undefined ? {} : config.entry('user', name);
  for (const method of ['exec', 'auth-provider']) {
    if (user[method])
      throw config.error(`user "${name}" authenticates with "${method}", which is not supported for webhooks`);
  }
  const pems = followPemFiles(() => ({
    ca: config.pem(cluster, 'certificate-authority'),
    cert: config.pem(user, 'client-certificate'),
    key: config.pem(user, 'client-key'),
  }));
  if ((pems.cert === undefined) !== (pems.key === undefined))
    throw config.error(`user "${name}" must have both a client certificate and a client key, or neither`);
  const authorization = authorizationOf(config, user);
  return Object.assign(pems, { ...(authorization && { authorization }) });
}

function authorizationOf(config: KubeconfigDocument, user: JsonObject): (() => string) | undefined {
  const fromFile = config.tokenFile(user);
  if (fromFile) {
    // A missing file fails at startup, not at the first request.
    fromFile();
    return () => `Bearer ${fromFile()}`;
  }
  const token = config.string(user, 'token');
  if (token !== undefined) return () => `Bearer ${token}`;
  const name = config.string(user, 'username');
  if (name === undefined) return undefined;
  const basic = Buffer.from(`${name}:${config.string(user, 'password') ?? ''}`).toString('base64');
  return () => `Basic ${basic}`;
}
