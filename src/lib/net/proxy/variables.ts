// HTTP_PROXY, HTTPS_PROXY and NO_PROXY, with the meaning that they have for kubectl, containerd and other Go programs. No I/O.
import { ConfigurationError } from '../../errors/configuration-error.ts';
import { canonicalAddress, familyOf, rangeContains } from '../ip.ts';

export const PROXY_URL_VARIABLES = ['HTTP_PROXY', 'HTTPS_PROXY'] as const;
export const PROXY_VARIABLES = [...PROXY_URL_VARIABLES, 'NO_PROXY'] as const;

export type Variables = Readonly<Record<string, string | undefined>>;

const DEFAULT_PORTS: Readonly<Record<string, number>> = {
  'http:': 80,
  'https:': 443,
  'socks5:': 1080,
  'socks5h:': 1080,
};

export const addressOf = (url: URL): { host: string; port: number } => ({
  host: url.hostname.replace(/^\[|\]$/g, ''),
  port: Number(url.port || DEFAULT_PORTS[url.protocol]),
});

export const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|::1)$/.test(host);

/** Those that are set, perhaps to nothing, under their upper-case names. That spelling wins. */
export const proxyVariablesIn = (env: Variables): Record<string, string> =>
  Object.fromEntries(
    PROXY_VARIABLES.flatMap((name) => {
      const value = env[name] || (env[name.toLowerCase()] ?? env[name]);
      return value === undefined ? [] : [[name, value.trim()]];
    }),
  );

/** Programs differ in which spelling they read. */
export const inBothCases = <T>(variables: Readonly<Record<string, T>>): Record<string, T> => ({
  ...variables,
  ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [name.toLowerCase(), value])),
});

/** The scheme is optional. The errors do not quote the value, which may hold a password. */
export function parseProxyUrl(name: string, value: string): URL {
  const url = URL.parse(/^[a-z][a-z\d+.-]*:\/\//i.test(value) ? value : `http://${value}`);
  if (
    !url?.host ||
    /%(?![\da-f]{2})/i.test(url.username + url.password) ||
    `${url.pathname}${url.search}${url.hash}`.includes('@')
  )
    throw new ConfigurationError(
      `${name} is not a valid URL; percent-encode special characters in its user name and password`,
    );
  if (!(url.protocol in DEFAULT_PORTS))
    throw new ConfigurationError(`${name} is a ${url.protocol}// proxy; use an http://, https:// or socks5:// one`);
  return url;
}

/** Without the user name too, which may be a token. */
export const withoutLogin = (proxy: string): string => proxy.replace(/^([a-z][a-z\d+.-]*:\/\/)?.*@/is, '$1');

export const isOnLoopback = (proxy: string): boolean =>
  /^(\w+:\/\/)?(localhost|127(\.\d+){3}|\[::1\])(:|\/|$)/i.test(withoutLogin(proxy));

/** A value of NO_PROXY. Many programs know "*" only if it stands alone. */
export function joinExceptions(...lists: readonly (string | undefined)[]): string {
  const entries = new Set(lists.flatMap((list = '') => list.split(',').flatMap((entry) => entry.trim() || [])));
  return entries.has('*') ? '*' : [...entries].join();
}

function isException(entry: string, host: string, port: number): boolean {
  if (entry === '*' || rangeContains(entry, host)) return true;
  const [, name = entry, onlyPort] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (!name || (onlyPort && Number(onlyPort) !== port)) return false;
  if (familyOf(host)) return familyOf(name) !== undefined && canonicalAddress(name) === canonicalAddress(host);
  return host === name || host.endsWith(name.replace(/^(\*?\.)?/, '.'));
}

export const isExempt = (noProxy: string, host: string, port = 0): boolean =>
  noProxy.split(',').some((entry) => isException(entry.trim().toLowerCase(), host, port));

/** Undefined for a direct connection. */
export function proxyFor(url: URL, env: Variables): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const { [name]: proxy, NO_PROXY = '' } = proxyVariablesIn(env);
  const { host, port } = addressOf(url);
  if (!proxy || isLoopback(host)) return undefined;
  return isExempt(NO_PROXY, host, port) ? undefined : parseProxyUrl(name, proxy);
}
