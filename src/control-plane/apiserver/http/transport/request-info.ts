import { parseFieldSelector } from '../../../../kube/api/machinery/fields.ts';
import { SelectorError } from '../../../../kube/api/machinery/labels.ts';

/**
 * A request's attributes from its method and URL (k8s.io/apiserver's RequestInfo):
 * https://kubernetes.io/docs/reference/access-authn-authz/authorization/#determine-the-request-verb
 */
export interface RequestInfo {
  /** The API verb (get, list, watch, ...) for resources, otherwise the method in lower case. */
  verb: string;
  /** Decoded, without the query. */
  readonly path: string;
  readonly isResource: boolean;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly subresource: string;
  /** "" for cluster scope and for all namespaces. */
  readonly namespace: string;
  /** "" for collections; may come from a field selector on metadata.name. */
  name: string;
  /** The name came from the path. */
  readonly named: boolean;
  /** The path after the subresource, with its leading slash, which proxies forward. */
  readonly rest: string;
  /** The deprecated form /api/v1/watch/... */
  readonly watchPath: boolean;
}

const verbs: ReadonlyMap<string, string> = new Map([
  ['POST', 'create'],
  ['GET', 'get'],
  ['HEAD', 'get'],
  ['PUT', 'update'],
  ['PATCH', 'patch'],
  ['DELETE', 'delete'],
]);

const other = (verb: string, path: string): RequestInfo => ({
  verb,
  path,
  isResource: false,
  group: '',
  version: '',
  resource: '',
  subresource: '',
  namespace: '',
  name: '',
  named: false,
  rest: '',
  watchPath: false,
});

/** Returns a string if the path cannot be decoded, or has a verb without a resource. */
export function parseRequestInfo(
  method: string,
  rawPath: string,
  query: URLSearchParams | undefined,
): RequestInfo | 'undecodable' | 'nothing named' {
  const path = rawPath.includes('%') ? decode(rawPath) : rawPath;
  if (path === undefined) return 'undecodable';
  const core = path.startsWith('/api/');
  if (!core && !path.startsWith('/apis/')) return other(method.toLowerCase(), path);

  const parts = path.split('/').filter((part) => part !== '');
  if (parts.length < (core ? 3 : 4)) return other(method.toLowerCase(), path);
  let at = 1;
  const group = core ? '' : (parts[at++] ?? '');
  const version = parts[at++] ?? '';
  let verb = verbs.get(method) ?? '';
  const watchPath = parts[at] === 'watch';
  const proxyPath = parts[at] === 'proxy';
  if (watchPath || proxyPath) {
    verb = watchPath ? 'watch' : 'proxy';
    if (++at >= parts.length) return 'nothing named';
  }

  let namespace = '';
  if (parts[at] === 'namespaces' && parts.length > at + 1) {
    namespace = parts[at + 1] ?? '';
    const next = parts[at + 2];
    if (next !== undefined && next !== 'status' && next !== 'finalize') at += 2;
  }
  const resource = parts[at] ?? '';
  let name = parts[at + 1] ?? '';
  const named = name !== '';
  const subresource = proxyPath ? '' : (parts[at + 2] ?? '');

  if (!named && verb === 'get') {
    verb = 'list';
    if (query) {
      if (booleanParameter(query, 'watch')) verb = 'watch';
      name = nameInSelector(query.get('fieldSelector'));
    }
  }
  if (!named && verb === 'delete') verb = 'deletecollection';
  return {
    verb,
    path,
    isResource: true,
    group,
    version,
    resource,
    subresource,
    namespace,
    name,
    named,
    rest: subresource === '' ? '' : after(path, at + 3),
    watchPath,
  };
}

/** As in Kubernetes, any value except "false" and "0" is true. */
export function booleanParameter(query: URLSearchParams, name: string): boolean | undefined {
  const value = query.get(name);
  if (value === null) return undefined;
  const lower = value.toLowerCase();
  return lower !== 'false' && lower !== '0';
}

/** The path after `count` segments. Keeps double and trailing slashes, which may matter behind a proxy. */
function after(path: string, count: number): string {
  let at = 0;
  for (let seen = 0; seen < count; seen++) {
    while (path[at] === '/') at++;
    while (at < path.length && path[at] !== '/') at++;
  }
  return path.slice(at);
}

/** An exact metadata.name selector makes a list or watch a request for that name, also for authorization. */
export function nameInSelector(selector: string | null): string {
  if (!selector?.includes('metadata.name')) return '';
  try {
    // Use the same parser as selection, so that what is authorized is what is returned.
    const name = parseFieldSelector(selector).exact('metadata.name') ?? '';
    return name === '.' || name === '..' || /[/%]/.test(name) ? '' : name;
  } catch (error) {
    if (error instanceof SelectorError) return '';
    throw error;
  }
}

function decode(path: string): string | undefined {
  try {
    return decodeURIComponent(path);
  } catch {
    return undefined;
  }
}

const longVerbs: ReadonlySet<string> = new Set(['watch', 'proxy']);
const longSubresources: ReadonlySet<string> = new Set(['attach', 'exec', 'proxy', 'log', 'portforward', 'tunnel']);

/** Requests without a timeout: kube-apiserver's long-running requests, and node tunnels. */
export const isLongRunning = ({ verb, isResource, subresource, path }: RequestInfo): boolean =>
  longVerbs.has(verb) || (isResource ? longSubresources.has(subresource) : path.startsWith('/debug/pprof/'));

/** Without the path that a proxy forwards, which may hold an application's secret. */
export const ownPath = ({ path, rest }: RequestInfo): string => path.slice(0, path.length - rest.length);
