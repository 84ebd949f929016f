/** The spans of a request, with kube-apiserver's names and attributes. */
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { endServerSpan, serverAttributes } from '../../../kube/component-base/tracing/http.ts';
import type { Span, Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { auditIdOf } from '../audit/audit-id.ts';
import type { Request } from './request/request.ts';
import type { Exchange } from './transport/exchange.ts';
import { isLongRunning, ownPath, type RequestInfo } from './transport/request-info.ts';

/** Any other caller could fill the collector by marking its requests as sampled. */
const MAY_FORCE_SAMPLING = ['system:masters', 'system:monitoring'];

/** Others can hold secrets, such as the command of an exec or the query of a proxied request. */
const SHOWN_PARAMETERS = new Set(
  `allowWatchBookmarks dryRun fieldManager fieldSelector fieldValidation force labelSelector limit resourceVersion
  resourceVersionMatch sendInitialEvents timeout timeoutSeconds watch`.split(/\s+/),
);

interface ReceivedRequest {
  readonly exchange: Exchange;
  readonly info: RequestInfo;
  readonly query: URLSearchParams | undefined;
  /** Before impersonation. Undefined if authentication has failed. */
  readonly requestor: UserInfo | undefined;
  readonly ageMs: number;
}

/** The span ends with the response. */
export function traceRequest(tracer: Tracer, { exchange, info, query, requestor, ageMs }: ReceivedRequest): Span {
  const { method, headers } = exchange;
  const isTrusted = MAY_FORCE_SAMPLING.some((group) => requestor?.groups.includes(group));
  const span = tracer.server(info.isResource ? `${method} ${routeOf(info)}` : method, { headers, isTrusted, ageMs });
  if (!span.isSampled) return span;
  const path = ownPath(info);
  const shown = new URLSearchParams([...(query ?? [])].filter(([name]) => SHOWN_PARAMETERS.has(name)));
  span.set({
    ...serverAttributes({
      method,
      path,
      headers,
      peer: exchange.connection.remoteAddress,
      version: versionOf(exchange),
    }),
    'http.target': shown.size > 0 ? `${path}?${shown}` : path,
    'audit-id': auditIdOf(exchange),
  });
  exchange.onClose(() => {
    span.set({ 'http.response.body.size': exchange.sent || undefined });
    endServerSpan(span, exchange.status);
  });
  return span;
}

const HANDLERS: ReadonlyMap<string, string> = new Map([
  ['get', 'Get'],
  ['list', 'List'],
  ['create', 'Create'],
  ['update', 'Update'],
  ['patch', 'Patch'],
  ['delete', 'Delete'],
  ['deletecollection', 'Delete'],
]);

/** The span of a resource's handler, below that of the request. Undefined if there is none to record. */
export function traceHandler({ span, known, info, exchange, userAgent }: Request): Span | undefined {
  const name = HANDLERS.get(info.verb);
  if (!span?.isSampled || !name || !known || isLongRunning(info)) return undefined;
  const isApply = info.verb === 'patch' && exchange.headers['content-type']?.startsWith('application/apply-patch+');
  return span.child(name, {
    accept: exchange.headers.accept ?? '',
    'audit-id': auditIdOf(exchange),
    client: exchange.connection.remoteAddress,
    'api-group': info.group,
    'api-version': info.version,
    name: info.name,
    subresource: info.subresource,
    namespace: info.namespace,
    protocol: `HTTP/${versionOf(exchange)}`,
    resource: info.resource,
    scope: info.name || info.verb === 'create' ? 'resource' : info.namespace ? 'namespace' : 'cluster',
    url: info.path,
    'user-agent': userAgent,
    verb: isApply ? 'APPLY' : info.verb === 'list' ? 'LIST' : exchange.method,
  });
}

const versionOf = ({ version }: Exchange): string => (version === '2' ? '2.0' : version);

const routeOf = ({ group, version, namespace, resource, name, subresource }: RequestInfo): string =>
  [
    group ? `/apis/${group}` : '/api',
    version,
    namespace && 'namespaces/{:namespace}',
    resource,
    name && '{:name}',
    subresource,
  ]
    .filter(Boolean)
    .join('/');
