import { isIP } from 'node:net';
import { listSome } from '../../../lib/list-some.ts';
import type { Endpoint, EndpointLookup } from '../model/endpoints.ts';
import type { Backend, Filter, HttpRule, Listener, ObjectRef, Problem } from '../model/model.ts';
import { matchesRegex } from '../model/regex.ts';
import { type RouteRequest, routeRequest } from '../model/route-request.ts';
import { groupListeners, type Socket } from '../model/sockets.ts';
import { actionProblem } from '../model/validate.ts';

export interface RoutingState {
  readonly listeners: readonly Listener[];
  readonly endpoints: EndpointLookup;
  /** What the nodes report. */
  readonly problems: readonly Problem[];
}

export interface BackendExplanation extends Pick<Backend, 'service'> {
  /** This backend's fraction of the rule's requests, from 0 to 1. */
  readonly share: number;
  readonly endpoints: readonly Endpoint[];
}

/** What one socket does with a request. It holds no key or password hash, so it may be shown to users. */
export interface RouteExplanation {
  readonly listener: { readonly owner: ObjectRef; readonly name: string; readonly address?: string };
  /** The hostname that matched; absent for "any". */
  readonly hostname?: string;
  readonly rule?: Pick<HttpRule, 'source' | 'match'> & { readonly filters: readonly Filter['type'][] };
  readonly backends: readonly BackendExplanation[];
  /** The proxy's own answer; absent if an endpoint answers, or nothing does. */
  readonly status?: number;
  readonly reason: string;
}

/**
 * Explains a request for each socket that the URL's port may reach. The result is empty if there is none. `target` is
 * the host that the client connects to.
 *
 * @example
 * const [explanation] = explainRoute(state, { url: new URL('http://web.localhost/'), method: 'GET', headers: [] });
 */
export function explainRoute(
  state: RoutingState,
  request: RouteRequest,
  target = request.url.hostname,
): RouteExplanation[] {
  const secure = request.url.protocol === 'https:';
  const port = Number(request.url.port) || (secure ? 443 : 80);
  const isAsked = (listener: Listener) => (listener.externalPort ?? listener.port) === port;
  const sockets = groupListeners(state.listeners).sockets.filter(
    ({ kind, listeners }) => (kind === 'TCP' || kind === (secure ? 'TLS' : 'HTTP')) && listeners.some(isAsked),
  );
  const all = socketsAt(sockets, target).flatMap((socket) => explainSocket(socket, state, request));
  const matching = all.filter(({ status }) => status !== 404);
  return matching.length > 0 ? matching : all;
}

/** A name may resolve to any address. An IP address that no listener has is taken to be a node's. */
function socketsAt(sockets: readonly Socket[], target: string): readonly Socket[] {
  const ip = target.replace(/^\[|\]$/g, '');
  if (!isIP(ip)) return sockets;
  const own = sockets.filter(
    ({ address, listeners }) => address === ip || listeners.some((one) => one.externalAddresses?.includes(ip)),
  );
  return own.length > 0 ? own : sockets.filter(({ address, listeners }) => !address && !listeners[0]?.externalPort);
}

function explainSocket(socket: Socket, state: RoutingState, request: RouteRequest): RouteExplanation[] {
  const { host, rule } = routeRequest(socket, request);
  const listener = host?.listener ?? socket.listeners[0];
  if (!listener) return [];
  const { owner, name } = listener;
  const address = listener.externalPort ? listener.externalAddresses?.at(-1) : listener.address;
  const base = { listener: { owner, name, address }, hostname: host?.hostname?.replace('?', '*'), backends: [] };
  const problem = state.problems.find(
    ({ object, listener }) => listener === name && object.name === owner.name && object.namespace === owner.namespace,
  );
  if (problem) return [{ ...base, reason: `The listener is not served: ${problem.message}.` }];
  if (listener.protocol !== 'HTTP') {
    const route = listener.protocol === 'TLS' ? host?.route : listener.route;
    const reason = route
      ? `The connection is forwarded by ${route.source.kind} ${route.source.name}.`
      : 'No route: the connection is closed.';
    return [{ ...base, backends: explainBackends(route?.backends ?? [], state), reason }];
  }
  if (!rule) {
    const paths = [...new Set(host?.rules.map(({ match }) => match.path.value))].slice(0, 10).join(', ');
    const reason = paths
      ? `No rule matches the request. The host has rules for: ${paths}`
      : `No route has the host ${request.url.hostname}.`;
    return [{ ...base, status: 404, reason }];
  }
  const { source, match, filters = [] } = rule;
  const backends = explainBackends(rule.backends, state);
  return [
    {
      ...base,
      rule: { source, match, filters: filters.map(({ type }) => type) },
      backends,
      ...outcomeOf(rule, backends, request.url),
    },
  ];
}

function explainBackends(backends: readonly Backend[], { endpoints }: RoutingState): BackendExplanation[] {
  const total = backends.reduce((sum, { weight = 1 }) => sum + weight, 0);
  return backends
    .filter(({ weight }) => weight !== 0)
    .map(({ service: own, fallback, weight = 1 }) => {
      const service = own && fallback && endpoints(own, 'TCP').length === 0 ? fallback : own;
      return { service, share: weight / total, endpoints: service ? endpoints(service, 'TCP') : [] };
    });
}

const MAX_RANGES = 5;
const rangesText = (cidrs: readonly string[]) => listSome(cidrs, MAX_RANGES);

/** What depends on the client, which the question does not name. */
function conditionOf(filter: Filter): string[] {
  switch (filter.type) {
    case 'AllowSources':
      return [
        filter.cidrs.length > 0 ? `Clients outside ${rangesText(filter.cidrs)} get 403.` : 'All clients get 403.',
      ];
    case 'DenySources':
      return filter.cidrs.length > 0 ? [`Clients in ${rangesText(filter.cidrs)} get 403.`] : [];
    case 'BasicAuth':
      return ['Without a valid password, it gets 401.'];
    case 'ForwardAuth':
      return ['The login service must allow it first.'];
    case 'ClientCertificate':
      return ["The client's certificate is checked first."];
    default:
      return [];
  }
}

function outcomeOf(
  rule: HttpRule,
  backends: readonly BackendExplanation[],
  url: URL,
): Pick<RouteExplanation, 'status' | 'reason'> {
  const problem = actionProblem(rule);
  if (problem) return { status: 500, reason: `The rule is invalid: ${problem}.` };
  for (const filter of rule.filters ?? []) {
    if (filter.type === 'Respond') return { status: filter.status, reason: filter.reason };
    if (
      filter.type === 'Redirect' ||
      filter.type === 'RedirectToUrl' ||
      (filter.type === 'RedirectRegex' && matchesRegex(filter.pattern, url.href))
    )
      return { status: filter.status, reason: 'The rule redirects.' };
  }
  if (!backends.some(({ service }) => service))
    return { status: 500, reason: "The rule has no valid backend; see the route's status." };
  if (backends.some(({ endpoints }) => endpoints.length > 0))
    return { reason: ['The request is forwarded.', ...(rule.filters ?? []).flatMap(conditionOf)].join(' ') };
  return { status: 503, reason: "No endpoint is ready. Check the Service's selector and the pods' readiness." };
}
