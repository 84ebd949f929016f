import * as v from 'valibot';
import { ConfigurationError } from '../../../../lib/errors/configuration-error.ts';
import { listOf, recordOf, section, unlessEmpty, validate } from '../../../../lib/validate.ts';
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

const text = unlessEmpty(v.string('must be text: put it in quotes'));
const fileSchema = section({ mirrors: recordOf(v.unknown()), configs: recordOf(v.unknown()) });

const mirrorSchema = section({
  endpoint: listOf(text, 'must be a list: put each URL on a line that starts with "- "'),
  rewrite: recordOf(text),
});

const configSchema = section({
  auth: section({ username: text, password: text, auth: text, identity_token: text }),
  tls: section({
    ca_file: text,
    cert_file: text,
    key_file: text,
    insecure_skip_verify: v.nullish(v.boolean('must be true or false, without quotes'), false),
  }),
});

function byRegistry<T>(value: object, section: string, read: (value: unknown, path: string) => T): Map<string, T> {
  const entries = new Map<string, T>();
  for (const [key, entry] of Object.entries(value)) {
    const registry =
      key === ANY ? ANY : parseRegistry(key, isShowable(key) ? `${section}."${key}"` : `a key of ${section}`);
    if (entries.has(registry)) throw problem(section, `names ${registry} twice: merge the entries`);
    entries.set(registry, read(entry, `${section}."${registry}"`));
  }
  return entries;
}

export function parseRegistries(document: unknown): Registries {
  const { mirrors, configs } = validate(fileSchema, document);
  return {
    mirrors: byRegistry(mirrors, 'mirrors', parseMirrors),
    configs: byRegistry(configs, 'configs', parseConfig),
  };
}

function parseMirrors(value: unknown, path: string): Mirror[] {
  const { endpoint: endpoints, rewrite } = validate(mirrorSchema, value, path);
  const prefix = prefixOf(rewrite, `${path}.rewrite`);
  if (prefix && endpoints.length === 0)
    throw problem(`${path}.rewrite`, 'applies only to endpoints, and there is none');
  return endpoints.map((one, index) => {
    const where = `${path}.endpoint[${index}]`;
    const text = one?.trim() ?? '';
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
function prefixOf(rewrites: Readonly<Record<string, string | undefined>>, path: string): string {
  const rules = Object.entries(rewrites).map(([pattern, replacement]) => {
    const prefix = /^((?:[a-z0-9][a-z0-9._-]*\/)+)\$(?:1|\{1\})$/.exec(replacement ?? '')?.[1];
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
  const { auth: given, tls } = validate(configSchema, value, path);
  const auth: Record<string, string> = {};
  for (const [key, one] of Object.entries(given)) if (one) auth[key.replace('_', '')] = one;
  if (auth.password && !auth.username) throw problem(`${path}.auth`, 'has a password and no username');
  if (auth.auth && !Buffer.from(auth.auth, 'base64').includes(':'))
    throw problem(`${path}.auth.auth`, 'must be USER:PASSWORD in base64');
  if (path.endsWith(`"${ANY}"`) && Object.keys(auth).length > 0)
    throw problem(`${path}.auth`, 'is not supported: name each registry');
  const { ca_file: ca, cert_file: cert, key_file: key, insecure_skip_verify: skipVerify } = tls;
  if (!cert !== !key) throw problem(`${path}.tls`, 'needs both cert_file and key_file, or neither');
  return { auth, ca, client: cert && key ? [cert, key] : undefined, skipVerify };
}
