// k3s' registries.yaml: https://docs.k3s.io/installation/private-registry
import { isJsonObject, type JsonObject } from '../../../../kube/schema/json/json.ts';
import { ConfigurationError } from '../../../../lib/errors/configuration-error.ts';
import { parseRegistry } from '../../../../node/container-runtime/containerd/registry-flags.ts';

/** Stands for every registry without an entry of its own. */
export const ANY = '*';

export interface Mirror {
  /** The registry whose entry in `configs` applies. */
  readonly registry: string;
  /** Its path is the root of the API. */
  readonly url: URL;
}

export interface HostConfig {
  /** With containerd's keys. */
  readonly auth: Readonly<Record<string, string>>;
  readonly ca?: string;
  readonly client?: readonly [cert: string, key: string];
  readonly skipVerify: boolean;
}

export interface Registries {
  readonly mirrors: ReadonlyMap<string, readonly Mirror[]>;
  readonly configs: ReadonlyMap<string, HostConfig>;
}

/** Errors name the key and quote no value, which may be a password. */
const problem = (path: string, text: string) => new ConfigurationError(`${path} ${text}`);

/** A mistyped key may hold a login. */
const isShowable = (key: string): boolean => /^[\w.*:/-]{1,60}$/.test(key) && !/:\D/.test(key);

function mapAt(value: unknown, path: string, known?: readonly string[]): JsonObject {
  if (value === null || value === undefined) return {};
  if (!isJsonObject(value)) throw problem(path || 'the file', 'must be a mapping of keys to values');
  const unknown = known && Object.keys(value).find((key) => !known.includes(key));
  if (unknown === undefined) return value;
  const shown = isShowable(unknown) ? `the unknown key ${unknown}` : 'an unknown key';
  throw problem(path || 'the file', `has ${shown}; its keys are ${known?.join(', ')}`);
}

function textAt(value: unknown, path: string): string | undefined {
  if (value === null || value === undefined || value === '') return undefined;
  if (typeof value !== 'string') throw problem(path, 'must be text: put it in quotes');
  return value;
}

function byRegistry<T>(value: unknown, section: string, read: (value: unknown, path: string) => T): Map<string, T> {
  const entries = new Map<string, T>();
  for (const [key, entry] of Object.entries(mapAt(value, section))) {
    const registry =
      key === ANY ? ANY : parseRegistry(key, isShowable(key) ? `${section}."${key}"` : `a key of ${section}`);
    if (entries.has(registry)) throw problem(section, `names ${registry} twice: merge the entries`);
    entries.set(registry, read(entry, `${section}."${registry}"`));
  }
  return entries;
}

export function parseRegistries(document: unknown): Registries {
  const { mirrors, configs } = mapAt(document, '', ['mirrors', 'configs']);
  return {
    mirrors: byRegistry(mirrors, 'mirrors', parseMirrors),
    configs: byRegistry(configs, 'configs', parseConfig),
  };
}

function parseMirrors(value: unknown, path: string): Mirror[] {
  const { endpoint, rewrite } = mapAt(value, path, ['endpoint', 'rewrite']);
  const endpoints = endpoint ?? [];
  if (!Array.isArray(endpoints))
    throw problem(`${path}.endpoint`, 'must be a list: put each URL on a line that starts with "- "');
  const prefix = prefixOf(mapAt(rewrite, `${path}.rewrite`), `${path}.rewrite`);
  if (prefix && endpoints.length === 0)
    throw problem(`${path}.rewrite`, 'applies only to endpoints, and there is none');
  return endpoints.map((one, index) => {
    const where = `${path}.endpoint[${index}]`;
    const text = textAt(one, where)?.trim() ?? '';
    const url = URL.parse(text.includes('://') ? text : `${defaultScheme(text.split('/')[0] ?? '')}://${text}`);
    if (!url || !/^https?:$/.test(url.protocol) || url.search || url.hash || /[\s,]/.test(text))
      throw problem(where, 'must be one http:// or https:// URL');
    if (url.username || url.password) throw problem(where, 'must not contain credentials: put them in configs');
    // URL drops a default port, which the key in configs may have.
    const registry = parseRegistry(text.replace(/^\w+:\/\//, '').split('/')[0] ?? '', where);
    url.host = apiHost(url.host);
    url.pathname = `${url.pathname.replace(/\/$/, '') || '/v2'}${prefix}`;
    return { registry, url };
  });
}

export const apiHost = (registry: string): string => (registry === 'docker.io' ? 'registry-1.docker.io' : registry);

/** As in containerd, localhost on another port than 443 speaks plain HTTP. */
export const defaultScheme = (host: string): string =>
  /^(localhost|127(\.\d+){3}|\[::1\]):(?!443$)\d+$/.test(host) ? 'http' : 'https';

/** Only k3s' fork of containerd rewrites names. A prefix for all of them is the same as a longer path of the API. */
function prefixOf(rewrites: JsonObject, path: string): string {
  const rules = Object.entries(rewrites).map(([pattern, replacement]) => {
    const prefix = /^((?:[a-z0-9][a-z0-9._-]*\/)+)\$(?:1|\{1\})$/.exec(textAt(replacement, path) ?? '')?.[1];
    if (prefix && /^\^?\(\^?\.[*+]\$?\)\$?$/.test(pattern)) return `/${prefix.slice(0, -1)}`;
    const supported =
      'only a prefix for every name works, such as "^(.*)$": "PREFIX/$1". Use that, or write the new names in the pods';
    throw problem(
      path,
      `has the rule ${JSON.stringify(pattern.slice(0, 100))}, which needs k3s' own containerd: ${supported}`,
    );
  });
  if (rules.length > 1) throw problem(path, 'has several rules for every name: keep one');
  return rules[0] ?? '';
}

function parseConfig(value: unknown, path: string): HostConfig {
  const entry = mapAt(value, path, ['auth', 'tls']);
  const given = mapAt(entry.auth, `${path}.auth`, ['username', 'password', 'auth', 'identity_token']);
  const auth: Record<string, string> = {};
  for (const [key, one] of Object.entries(given)) {
    const text = textAt(one, `${path}.auth.${key}`);
    if (text) auth[key.replace('_', '')] = text;
  }
  if (auth.password && !auth.username) throw problem(`${path}.auth`, 'has a password and no username');
  if (auth.auth && !Buffer.from(auth.auth, 'base64').includes(':'))
    throw problem(`${path}.auth.auth`, 'must be USER:PASSWORD in base64');
  if (path.endsWith(`"${ANY}"`) && Object.keys(auth).length > 0)
    throw problem(`${path}.auth`, 'is not supported: name each registry');
  const tls = mapAt(entry.tls, `${path}.tls`, ['ca_file', 'cert_file', 'key_file', 'insecure_skip_verify']);
  const [ca, cert, key] = ['ca_file', 'cert_file', 'key_file'].map((name) => textAt(tls[name], `${path}.tls.${name}`));
  if (!cert !== !key) throw problem(`${path}.tls`, 'needs both cert_file and key_file, or neither');
  const skipVerify = tls.insecure_skip_verify ?? false;
  if (typeof skipVerify !== 'boolean')
    throw problem(`${path}.tls.insecure_skip_verify`, 'must be true or false, without quotes');
  return { auth, ca, client: cert && key ? [cert, key] : undefined, skipVerify };
}
