import type { Filter, Template } from '../../model/model.ts';
import { readAuthUrl } from './auth-url.ts';
import { configMapOf, type FeatureInput } from './references.ts';
import { parseVariables } from './variables.ts';

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE'];

export function externalAuth(input: FeatureInput): Filter[] {
  const { read, namespace, references } = input;
  const url = read.text('auth-url');
  if (!url) return [];
  const template = (annotation: string, text: string): Template => {
    const { value, error } = parseVariables(text);
    if (error) read.invalid(annotation, error);
    return value ?? [];
  };
  const { value: server, error } = readAuthUrl(url, namespace, references);
  if (error) read.invalid('auth-url', error);
  if (server?.warning) read.differs('auth-url', server.warning);
  const method = read.oneOf('auth-method', METHODS);
  const headers = new Map<string, Template>([
    ['host', server?.host ?? []],
    ['x-original-url', template('auth-url', '$scheme://$http_host$request_uri')],
    ['x-original-method', [{ variable: 'method' }]],
    ['x-sent-from', ['nginx-ingress-controller']],
    [
      'x-auth-request-redirect',
      template('auth-request-redirect', read.text('auth-request-redirect') || '$request_uri'),
    ],
  ]);
  if (method) headers.set('x-original-uri', [{ variable: 'uri' }]).set('x-scheme', [{ variable: 'scheme' }]);
  for (const [name, value] of Object.entries(configMapOf(input, 'auth-proxy-set-headers')?.data ?? {}))
    headers.set(name.toLowerCase(), template('auth-proxy-set-headers', value.trim()));
  const signIn = signInUrl(input);
  const options = {
    responseHeaders: [...new Set(read.list('auth-response-headers')?.map((name) => name.toLowerCase()))],
    cookies: { always: read.flag('auth-always-set-cookie') },
    signIn: signIn === undefined ? undefined : template('auth-signin', signIn),
  };
  readTuning(input);
  if (!server) return [];
  const request = {
    destination: server.destination,
    tls: server.tls,
    method: method === undefined ? undefined : [method],
    uri: template('auth-url', server.path),
    headers: Array.from(headers, ([name, value]) => ({ name, value })),
  };
  return read.checked('auth-url', { type: 'ForwardAuth', request, ...options });
}

/** With the parameter that leads back to the request's URL, unless it has that already. */
function signInUrl({ read }: FeatureInput): string | undefined {
  const parameter = read.parsed('auth-signin-redirect-param', 'the name of a query parameter', (text) =>
    /^[\w.~-]*$/.test(text) ? text : undefined,
  );
  const url = read.parsed('auth-signin', 'a URL', (text) => /^((https?:\/\/|\/|\$)\S*)?$/.exec(text)?.[0]);
  if (!url) return undefined;
  const query = /\?(.*)/.exec(url)?.[1];
  if (new URLSearchParams(query).get(parameter || 'rd')) return url;
  return `${url}${query === undefined ? '?' : '&'}${parameter || 'rd'}=$scheme://$http_host$escaped_request_uri`;
}

/** Connections to the server are always reused, and its answers are never cached. */
function readTuning({ read }: FeatureInput): void {
  for (const name of ['', '-requests', '-timeout', '-share-vars']) read.text(`auth-keepalive${name}`);
  read.text('auth-cache-duration');
  if (read.text('auth-cache-key'))
    read.differs('auth-cache-key', 'there is no cache, so the server is asked about every request');
}
