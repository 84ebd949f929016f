import { controlOf } from '../../../../kube/api/contracts/container-control.ts';
import {
  ELEVATED_PARAMETER,
  ELEVATED_SUBRESOURCE,
  execRequestOf,
  isElevated,
} from '../../../../kube/api/contracts/extended-exec.ts';
import { isFederationTemplate } from '../../../../kube/api/contracts/federation-template.ts';
import type { Pod, Service } from '../../../../kube/api/core/v1.gen.ts';
import type { EndpointSlice } from '../../../../kube/api/discovery/v1.gen.ts';
import { errors, isNotFound, unlessNotFound } from '../../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { loopbackUser } from '../../../../kube/component-base/authentication/user.ts';
import { defaultLimits } from '../../../../kube/component-base/http/limits.ts';
import type { MemberPod, MemberPodsSlot } from '../../../../kube/component-base/member-pods.ts';
import type { KubeletAddress, NodeConnector } from '../../../../kube/component-base/node-connector.ts';
import type { FindPodTunnel } from '../../../../kube/component-base/node-tunnel.ts';
import { type FieldError, fieldErrors, Path } from '../../../../kube/schema/errors/field-error.ts';
import type { Authorizer } from '../../interfaces/authorizer.ts';
import type { ApiCore, ConnectOptions, RequestContext, ServedResource } from '../../interfaces/core.ts';
import type { Connector } from '../pipeline.ts';
import { authorize } from '../request/authorize.ts';
import type { Request } from '../request/request.ts';
import { commonHeaders } from '../request/response.ts';
import { booleanParameter } from '../transport/request-info.ts';
import { byteProtocols, openStream } from '../transport/websocket-stream.ts';
import { relay, sendUpstream, upstreamError } from '../upstream/forward.ts';
import { forwardablePath } from '../upstream/forwardable.ts';
import { tunnel } from '../upstream/tunnel.ts';
import { authorityOf, type Upstream } from '../upstream/upstream.ts';
import { chooseContainer } from './containers.ts';
import { type AcceptTunnel, serveNodeTunnel } from './node-tunnel.ts';
import { podUpstream, serviceUpstream, splitSchemeNamePort } from './proxy.ts';
import { relayProxied } from './proxy-response.ts';
import { type SessionOptions, type Stream, sessionOptions, sessionQuery } from './session-options.ts';

export interface ConnectorOptions {
  readonly core: ApiCore;
  readonly authorizer: Authorizer;
  readonly nodes: NodeConnector;
  /** Absent: nodes cannot open tunnels, and pods are reached directly. */
  readonly tunnels?: { readonly accept: AcceptTunnel; readonly ofPod: FindPodTunnel };
  readonly memberPods?: MemberPodsSlot;
  /** In [0, 1); chooses among endpoints. */
  readonly random?: () => number;
}

/** Subresources that stream to a node or pod, by resource. */
const handled: ReadonlyMap<string, readonly string[]> = new Map([
  ['pods', ['log', 'exec', 'attach', 'portforward', 'proxy']],
  ['services', ['proxy']],
  ['nodes', ['proxy', 'tunnel']],
]);

/**
 * Serves logs, exec, attach, port-forward and proxies. The server authorizes the request and resolves the container,
 * then relays the stream between the client and the kubelet or pod.
 * https://kubernetes.io/docs/concepts/architecture/control-plane-node-communication/#control-plane-to-node
 */
export function createConnector(options: ConnectorOptions): Connector {
  return {
    handles: ({ info }) =>
      info.group === '' && info.version === 'v1' && (handled.get(info.resource)?.includes(info.subresource) ?? false),
    async serve(request) {
      if (request.info.subresource === 'tunnel') {
        if (!options.tunnels) return request.notFound();
        return serveNodeTunnel(request, options.authorizer, options.tunnels.accept);
      }
      await authorize(options.authorizer, request.attributes(), request.observer);
      const { subresource, rest } = request.info;
      const refuseDryRun = () => {
        if (request.query?.has('dryRun')) throw errors.badRequest('dryRun is not supported');
      };
      if (subresource === 'proxy') {
        refuseDryRun();
        return proxy(options, request);
      }
      const pods = options.core.resources.find('', 'v1', 'pods');
      if (!pods || rest !== '' || request.info.namespace === '') return request.notFound();
      const allowed = subresource === 'log' ? ['GET'] : ['GET', 'POST'];
      if (!allowed.includes(request.exchange.method)) throw errors.methodNotAllowed();
      if (subresource === 'log') return logs(options, request, await locate(options, request, pods));
      refuseDryRun();
      const query = request.query ?? new URLSearchParams();
      const wanted = await admit(options.core, request, pods, sessionOptions(subresource, query));
      await mayCreate(options.authorizer, request);
      return session(options, request, await locate(options, request, pods), wanted);
    },
  };
}

/** A WebSocket upgrade is a GET, but requires the verb create, as SPDY does. */
async function mayCreate(authorizer: Authorizer, request: Request): Promise<void> {
  const { info } = request;
  if (info.verb === 'create') return;
  const { allowed, reason } = await authorizer.authorize(request.attributes('create'));
  if (!allowed) throw errors.forbidden({ group: '', resource: info.resource }, info.name, reason);
}

/** Runs CONNECT admission, before any lookup. */
function admit<T extends ConnectOptions>(
  core: ApiCore,
  request: Request,
  resource: ServedResource,
  options: T,
): Promise<T> {
  const { namespace, name, subresource } = request.info;
  return core.admitConnect(request, { resource, namespace, name, subresource }, options);
}

/** A pod of this cluster, or of a federation member. */
type Located = MemberPod | { readonly pod: Pod; readonly server?: undefined };

async function locate(
  { core, memberPods }: ConnectorOptions,
  request: Request,
  pods: ServedResource,
): Promise<Located> {
  const { namespace, name } = request.info;
  const inMember = () => memberPods?.current?.find(namespace, name);
  try {
    const pod = await read<Pod>(core, request, pods, name);
    return (isFederationTemplate(pod) && (await inMember())) || { pod };
  } catch (error) {
    const found = isNotFound(error) && (await inMember());
    if (!found) throw error;
    return found;
  }
}

/** Reads as the server itself: the client has been authorized for the subresource. */
async function read<T extends KubeObject>(
  core: ApiCore,
  request: Request,
  resource: ServedResource,
  name: string,
): Promise<T> {
  const namespace = resource.data.namespaced ? request.info.namespace : '';
  const target = { resource, namespace, name, subresource: '' };
  // Safe cast: T is the resource's kind.
  return (await core.get(asServer(request), target, {})).object as T;
}

const asServer = (request: Request): RequestContext => ({
  user: loopbackUser,
  userAgent: request.userAgent,
  warn: () => {},
});

/* ---- logs ---- */

async function logs(options: ConnectorOptions, request: Request, located: Located): Promise<void> {
  const { pod } = located;
  const { exchange } = request;
  const query = request.query ?? new URLSearchParams();
  const wanted = logQuery(query);
  const container = chooseContainer(pod, query.get('container') || undefined);
  const node = pod.spec.nodeName ?? '';
  if (node === '') {
    // An unscheduled pod has no logs.
    const { 'content-type': _, ...headers } = commonHeaders(exchange, 'text/plain');
    exchange.respond(204, headers, []);
    return;
  }
  let kubelet: Upstream = located.server ?? (await options.nodes.kubeletFor(node));
  const insecure = booleanParameter(query, 'insecureSkipTLSVerifyBackend');
  // The hub's token never goes to an unverified server, so a member applies the option to its own kubelet.
  if (insecure && located.server) wanted.set('insecureSkipTLSVerifyBackend', 'true');
  else if (insecure)
    kubelet = { ...kubelet, tls: { ...kubelet.tls, ca: undefined, rejectUnauthorized: false, ...noCredentials } };
  const path = located.server
    ? `${located.path}/log?${new URLSearchParams([...wanted, ['container', container]])}`
    : kubeletPath('containerLogs', pod, container, wanted);
  // Kubernetes' kubelet answers 406 to a client that accepts only JSON.
  const response = await sendUpstream(exchange, kubelet, 'GET', path, 0, '*/*');
  // A member's error is a Status already.
  if (located.server && (response.statusCode ?? 0) >= 400)
    return relay(
      exchange,
      response,
      exchange.stream(response.statusCode ?? 500, commonHeaders(exchange, 'application/json')),
    );
  if ((response.statusCode ?? 500) >= 300) throw await upstreamError(response, 'pods/log', pod.metadata.name ?? '');
  await relay(exchange, response, await openStream(exchange, commonHeaders(exchange, 'text/plain'), byteProtocols));
}

/** The client certificate is not sent to an unverified node. */
const noCredentials = { cert: undefined, key: undefined };

/** Converts PodLogOptions to the kubelet's query. Throws 422 for invalid options. */
function logQuery(query: URLSearchParams): URLSearchParams {
  const wanted = new URLSearchParams();
  const found: FieldError[] = [];
  for (const flag of ['follow', 'previous', 'timestamps']) if (booleanParameter(query, flag)) wanted.set(flag, 'true');
  const least = { tailLines: 0, limitBytes: 1, sinceSeconds: 1 };
  for (const [name, least_] of Object.entries(least)) {
    const text = query.get(name);
    if (text === null || text === '') continue;
    if (!/^-?\d+$/.test(text))
      throw errors.badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
    const value = Number(text);
    if (value < least_) {
      const why = least_ === 0 ? 'must be greater than or equal to 0' : 'must be greater than 0';
      found.push(fieldErrors.invalid(Path.of(name), value, why));
    }
    wanted.set(name, text);
  }
  const sinceTime = query.get('sinceTime');
  if (sinceTime) {
    if (wanted.has('sinceSeconds'))
      found.push(fieldErrors.forbidden(Path.root, 'at most one of `sinceTime` or `sinceSeconds` may be specified'));
    wanted.set('sinceTime', sinceTime);
  }
  const stream = query.get('stream');
  if (stream && stream !== 'All') {
    if (stream !== 'Stdout' && stream !== 'Stderr')
      found.push(fieldErrors.notSupported(Path.of('stream'), stream, ['All', 'Stderr', 'Stdout']));
    else if (wanted.has('tailLines'))
      found.push(fieldErrors.forbidden(Path.root, '`tailLines` and specific `stream` are mutually exclusive for now'));
    wanted.set('stream', stream);
  }
  if (found.length > 0) throw errors.invalid({ group: '', kind: 'PodLogOptions' }, '', found);
  return wanted;
}

/* ---- exec, attach, port-forward ---- */

const verbs: Readonly<Record<string, string>> = { exec: 'exec', attach: 'attach', portforward: 'portForward' };
/** The kubelet's name for each stream of the API. */
const streams: Readonly<Record<Stream, string>> = { stdin: 'input', stdout: 'output', stderr: 'error', tty: 'tty' };

async function session(
  options: ConnectorOptions,
  request: Request,
  located: Located,
  asked: SessionOptions,
): Promise<void> {
  const { pod } = located;
  const { subresource } = request.info;
  const wanted = new URLSearchParams();
  let container: string | undefined;
  if (subresource === 'portforward') {
    if (asked.ports) wanted.set('port', asked.ports.join(','));
  } else {
    container = chooseContainer(pod, asked.container);
    for (const [theirs, kubelets] of Object.entries(streams)) if (asked[theirs as Stream]) wanted.set(kubelets, '1');
    for (const word of asked.command ?? []) wanted.append('command', word);
    const extension = execRequestOf(asked.command ?? []);
    // From outside, SIGKILL and SIGSTOP reach PID 1, which a command in the container cannot do.
    const isUninvitedSignal = extension?.op === 'signal' && !controlOf(pod, container);
    if (extension && (isElevated(extension) || isUninvitedSignal)) {
      await authorize(options.authorizer, { ...request.attributes('create'), subresource: ELEVATED_SUBRESOURCE });
      wanted.set(ELEVATED_PARAMETER, '1');
    }
  }
  const node = pod.spec.nodeName ?? '';
  if (node === '') throw errors.badRequest(`pod ${pod.metadata.name} does not have a host assigned`);
  if (located.server)
    return tunnel(
      request.exchange,
      located.server,
      `${located.path}/${subresource}?${sessionQuery({ ...asked, container })}`,
    );
  const kubelet: KubeletAddress = await options.nodes.kubeletFor(node);
  await tunnel(request.exchange, kubelet, kubeletPath(verbs[subresource] ?? subresource, pod, container, wanted));
}

function kubeletPath(verb: string, pod: Pod, container: string | undefined, query: URLSearchParams): string {
  const parts = [verb, pod.metadata.namespace ?? '', pod.metadata.name ?? '', ...(container ? [container] : [])];
  const path = `/${parts.map(encodeURIComponent).join('/')}`;
  return query.size > 0 ? `${path}?${query}` : path;
}

/* ---- proxies ---- */

async function proxy(options: ConnectorOptions, request: Request): Promise<void> {
  const { exchange, info } = request;
  const resource = options.core.resources.find('', 'v1', info.resource);
  if (!resource) return request.notFound();
  const { kind } = resource.data.subresources?.proxy ?? { kind: '' };
  // An upgrade through the node proxy can run commands on the kubelet.
  if (info.resource === 'nodes' && exchange.upgrade) await mayCreate(options.authorizer, request);
  const asked: ConnectOptions & { path?: string } = { apiVersion: 'v1', kind, ...(info.rest && { path: info.rest }) };
  const { path: rest = '/' } = await admit(options.core, request, resource, asked);
  const upstream = await upstreamOf(options, request, resource);
  const path = forwardablePath(rest, exchange);
  if (exchange.upgrade) return tunnel(exchange, upstream, path);
  const segments = [
    'api',
    'v1',
    ...(info.namespace ? ['namespaces', info.namespace] : []),
    info.resource,
    info.name,
    'proxy',
  ];
  // The prefix is inserted into HTML attributes with either kind of quotes.
  const prefix = `/${segments.map(encodeURIComponent).join('/')}`.replaceAll('%3A', ':').replaceAll("'", '%27');
  if (info.rest === '' && ['GET', 'HEAD'].includes(exchange.method)) {
    // Relative links resolve below the prefix only with the trailing slash.
    const location = prefix + forwardablePath('/', exchange);
    return exchange.respond(301, { ...commonHeaders(exchange, 'text/plain'), location }, []);
  }
  const response = await sendUpstream(exchange, upstream, exchange.method, path, defaultLimits.bodyBytes);
  const authorities = [authorityOf(upstream), ...(exchange.headers.host ? [exchange.headers.host] : [])];
  await relayProxied(exchange, response, { prefix, authorities });
}

async function upstreamOf(
  { core, nodes, tunnels, random = Math.random }: ConnectorOptions,
  request: Request,
  resource: ServedResource,
): Promise<Upstream> {
  const { info } = request;
  const id = splitSchemeNamePort(info.name);
  if (!id) throw errors.badRequest(`invalid ${info.resource} request ${JSON.stringify(info.name)}`);
  switch (info.resource) {
    case 'nodes': {
      await read(core, request, resource, id.name);
      return nodes.kubeletFor(id.name);
    }
    case 'pods':
      return podUpstream(await read<Pod>(core, request, resource, id.name), id.scheme, id.port, tunnels?.ofPod);
    default: {
      const service = await read<Service>(core, request, resource, id.name);
      const slices = core.resources.find('discovery.k8s.io', 'v1', 'endpointslices');
      const pods = core.resources.find('', 'v1', 'pods');
      if (!slices || !pods)
        throw errors.serviceUnavailable(`no endpoints available for service ${JSON.stringify(id.name)}`);
      const target = { resource: slices, namespace: info.namespace, name: '', subresource: '' };
      const labelSelector = `kubernetes.io/service-name=${id.name}`;
      const { items } = await core.list(asServer(request), target, { labelSelector });
      // Safe cast: the resource holds EndpointSlices.
      const endpoints = items.map(({ object }) => object as EndpointSlice);
      const findPod = (name: string) => read<Pod>(core, request, pods, name).catch(unlessNotFound);
      return serviceUpstream(service, endpoints, id.scheme, id.port, random(), findPod, tunnels?.ofPod);
    }
  }
}
