import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { AddonEndpoint } from '../../../kube/component-base/addon-endpoint.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { groups } from '../../../kube/component-base/authentication/users.ts';
import type { Span, Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { parseDuration } from '../../../kube/schema/scalars/duration.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import { StoreUnavailableError } from '../../store/store.ts';
import type { Aggregator } from '../aggregation/aggregator.ts';
import type { Auditor } from '../audit/auditor.ts';
import type { DenialLog } from '../audit/denial-log.ts';
import type { AuditedExchange } from '../audit/exchange.ts';
import type { Authenticate } from '../authentication/authenticator.ts';
import { type Impersonation, wantsImpersonation } from '../authentication/impersonation.ts';
import { AuthorizationError } from '../authorization/forbidden.ts';
import type { Fairness } from '../flowcontrol/fairness.ts';
import type { PriorityLevel } from '../flowcontrol/level.ts';
import type { Ticket } from '../flowcontrol/ticket.ts';
import { shareExceeded } from '../in-flight/refusal.ts';
import { tenantOf } from '../in-flight/tenant.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { deniedBy } from '../interfaces/denial.ts';
import { findEndpoint, serveEndpoint } from './addon-endpoints.ts';
import type { Discovery } from './discovery.ts';
import { InFlightLimiter } from './in-flight-limiter.ts';
import type { LabelSource, RequestMetrics } from './metrics.ts';
import type { OpenClients } from './open-clients.ts';
import { authorize } from './request/authorize.ts';
import { countRequest } from './request/count-request.ts';
import type { PathRouter } from './request/path-router.ts';
import { Request } from './request/request.ts';
import { commonHeaders, respondError, respondText } from './request/response.ts';
import { RequestTiming } from './request/timing.ts';
import { type ResourceServices, serveResource } from './resources.ts';
import { traceHandler, traceRequest } from './tracing.ts';
import { ClientGoneError, type Exchange } from './transport/exchange.ts';
import { isLongRunning, parseRequestInfo, type RequestInfo } from './transport/request-info.ts';

/** Serves streaming subresources: logs, exec and proxies. */
export interface Connector {
  handles(request: Request): boolean;
  serve(request: Request): Promise<void>;
}

export interface PipelineOptions extends ResourceServices {
  readonly authenticate: Authenticate;
  readonly openClients?: OpenClients | undefined;
  readonly impersonation: Impersonation;
  readonly metrics: RequestMetrics;
  readonly monotonicNow: () => number;
  readonly paths: PathRouter;
  readonly discovery: Discovery;
  readonly connector: Connector | undefined;
  readonly endpoints: ReadonlySet<AddonEndpoint> | undefined;
  readonly aggregator: Aggregator | undefined;
  readonly auditor: Auditor | undefined;
  readonly refusals: DenialLog | undefined;
  readonly tracer: Tracer | undefined;
  /** Without API Priority and Fairness, only the max-in-flight limits apply. */
  readonly fairness: Fairness | undefined;
  readonly log: Logger;
}

/**
 * The handler chain of every request, in order: limits, request info, authentication, tracing, impersonation, flow
 * control, metrics, then either a resource handler (where the core authorizes) or authorization and a path handler. This is the
 * only place where a thrown error becomes a Status.
 */
export function createPipeline(options: PipelineOptions): {
  readonly handle: (exchange: Exchange) => void;
  readonly inFlightLimiter: InFlightLimiter;
} {
  const inFlightLimiter = new InFlightLimiter(options.limits, options.clock, (exchange) => {
    const parsed = parseUrl(exchange, options.limits.urlBytes);
    if (parsed) countTermination(options, { exchange, ...parsed }, 504);
    respondLate(exchange);
  });
  return {
    inFlightLimiter,
    handle: (exchange) => {
      void serve(options, inFlightLimiter, exchange);
    },
  };
}

async function serve(options: PipelineOptions, inFlightLimiter: InFlightLimiter, original: Exchange): Promise<void> {
  const { auditor } = options;
  const timing = new RequestTiming(options.monotonicNow);
  const received = auditor ? options.clock.now() : 0;
  let exchange = original;
  let audited: AuditedExchange | undefined;
  let known: RequestInfo | undefined;
  let requestor: UserInfo | undefined;
  let request: Request | undefined;
  let done: ((status: number) => void) | undefined;
  let endDeadline: (() => void) | undefined;
  let leave: (() => void) | undefined;
  let ticket: Ticket<PriorityLevel> | undefined;
  let handlerSpan: Span | undefined;
  const { fairness, tracer } = options;
  const { claim } = original;
  claim.onEvicted = () => evicted(options, { exchange, info: known, requestor, user: request?.user ?? requestor });
  try {
    const parsed = parseUrl(exchange, options.limits.urlBytes);
    if (!parsed) return;
    const { info, query } = parsed;
    known = info;
    const long = isLongRunning(info);
    const timeout = long ? undefined : timeoutOf(query);
    if (!long) endDeadline = inFlightLimiter.begin(exchange, timeout);

    const { connection, headers } = exchange;
    const found = options.authenticate({
      headers,
      peerCertificate: connection.peerCertificate,
      verified: connection.verified,
      connected: connection.since,
      path: info.path,
    });
    // Counted first in the share of the connection's last user, in case authentication takes long.
    const isCounted = found instanceof Promise;
    if (isCounted) countRequest(original, info, long);
    requestor = isCounted ? await found : found;
    const span = tracer && traceRequest(tracer, { exchange, info, query, requestor, ageMs: timing.seconds * 1000 });
    if (requestor?.groups.includes(groups.unauthenticated)) exchange.connection.retire?.();
    if (!requestor) throw deniedBy(errors.unauthorized(), { by: 'authenticator', why: NO_CREDENTIALS });
    claim.moveTo(tenantOf(requestor));
    if (!isCounted) countRequest(original, info, long);
    if (claim.isClosed) return;
    if (long) options.openClients?.addLongRunning(original, requestor);
    if (auditor) {
      audited = auditor.begin(exchange, info, requestor, received);
      if (audited) {
        exchange = audited;
        const stored = auditor.received(audited);
        if (!(stored instanceof Promise ? await stored : stored)) throw errors.internal('failed to store audit event');
      }
    }
    let user = requestor;
    if (wantsImpersonation(headers)) {
      const attributes = new Request(exchange, info, query, requestor, timing).attributes();
      ({ user } = await options.impersonation.impersonate(headers, attributes));
      claim.moveTo(tenantOf(user));
    }
    if (audited && user !== requestor) audited.record.impersonatedUser = user;

    if (!fairness) {
      if (!long) leave = inFlightLimiter.admit(info.verb);
      if (!long && !leave && !user.groups?.includes(PRIVILEGED)) {
        return shed(options, { exchange, info, requestor, user }, query, { by: 'limit' }, 1);
      }
    } else if (!long || info.verb === 'watch') {
      ticket = fairness.enter(info, user, query);
      ticket.exchange = original;
      original.addHeaders(ticket.binding.headers);
      if (ticket.state === 'waiting') {
        await timing.exclude(fairness.wait(ticket, original, timeout ?? options.limits.requestTimeoutMs));
      }
      const { level } = ticket;
      if (!level.exempt && !fairness.starts.free) {
        if (ticket.state === 'executing') await fairness.starts.turn(level, level.requests.executing.size === 1);
        else await fairness.starts.rejection(level);
      }
      if (claim.isClosed) return;
      if (ticket.state !== 'executing') {
        const refusal = { by: 'limit', flowSchema: ticket.binding.schema, priorityLevel: ticket.level.name } as const;
        return shed(options, { exchange, info, requestor, user }, query, refusal, ticket.level.dropped.retryAfter);
      }
      if (long) original.onClose(fairness.watching(info, query));
    }
    request = new Request(exchange, info, query, user, timing, audited?.record);
    const aggregator = options.aggregator?.has(info.path) ? options.aggregator : undefined;
    done = options.metrics.start(request, aggregator ? undefined : classify(options, request));
    if (span) {
      request.span = span;
      handlerSpan = traceHandler(request);
      if (handlerSpan) request.span = handlerSpan;
    }
    await dispatch(options, request, aggregator);
  } catch (error) {
    if (error instanceof ApiError) {
      if (error.code === 401 && !requestor) closeUnauthenticated(exchange);
      if (audited) audited.record.answersStatus(error.status);
      else if (auditor && known && !requestor)
        exchange = auditor.refused(exchange, known, error.status, received) ?? exchange;
      if (known && options.refusals) {
        const user = request?.user ?? requestor;
        options.refusals.note({ exchange, info: known, requestor, user, noted: request?.noted ?? {} }, error);
      }
    } else if (audited && isFailure(error)) audited.record.panicked(nameOf(error));
    answerError(options.log, exchange, request, error);
  } finally {
    claim.finishWork();
    handlerSpan?.end();
    const [own, record, finish] = [ticket, audited?.record, done];
    // A watch holds seats only until it is established, which is when its handler returns.
    if (own && fairness) runOrDefer(original, own.info.verb !== 'watch', () => fairness.leave(own));
    // Hold the limits until the response is fully sent, so that they also bound unread responses.
    if (endDeadline) runOrDefer(exchange, true, endDeadline);
    if (leave) runOrDefer(exchange, true, leave);
    if (record) runOrDefer(exchange, record.long, () => void record.completed());
    // A watch continues after its handler has returned.
    if (finish) runOrDefer(exchange, isLong(request), () => finish(exchange.status));
  }
}

function runOrDefer(exchange: Exchange, untilClosed: boolean, run: () => void): void {
  if (untilClosed && !exchange.closed) exchange.onClose(run);
  else run();
}

/** Responds and returns undefined if the URL is invalid. */
function parseUrl(exchange: Exchange, maxBytes: number) {
  const { url } = exchange;
  if (url.length > maxBytes) {
    respondText(exchange, 414, 'URI Too Long\n');
    return undefined;
  }
  const mark = url.indexOf('?');
  const query = mark < 0 ? undefined : parseQuery(url.slice(mark + 1));
  const info = parseRequestInfo(exchange.method, mark < 0 ? url : url.slice(0, mark), query);
  if (info === 'undecodable') {
    respondText(exchange, 400, '400 Bad Request');
    return undefined;
  }
  if (info === 'nothing named') {
    const why = `failed to create RequestInfo: unable to determine kind and namespace from url, ${url.split('?', 1)[0]}`;
    respondText(exchange, 500, `Internal Server Error: ${JSON.stringify(url)}: ${why}\n`);
    return undefined;
  }
  return { info, query };
}

/** Rejects a request with 429. */
function shed(
  options: PipelineOptions,
  request: { exchange: Exchange; info: RequestInfo; requestor: UserInfo; user: UserInfo },
  query: URLSearchParams | undefined,
  denial: Parameters<typeof deniedBy>[1],
  retryAfterSeconds: number,
): void {
  countTermination(options, { ...request, query }, 429);
  options.refusals?.note({ ...request, noted: {} }, deniedBy(busy(), denial));
  respondText(request.exchange, 429, TOO_MANY, { 'retry-after': String(retryAfterSeconds) });
}

/** Ends a request whose memory the budget has taken back: with 429 if nothing has happened yet. */
function evicted(
  options: PipelineOptions,
  request: {
    exchange: Exchange;
    info: RequestInfo | undefined;
    requestor: UserInfo | undefined;
    user: UserInfo | undefined;
  },
): void {
  const { exchange, info } = request;
  if (!exchange.claim.isRefusable) {
    exchange.abort();
    return;
  }
  const error = deniedBy(shareExceeded(exchange.claim.tenant), { by: 'memory' });
  if (info) {
    countTermination(options, { exchange, info, query: undefined }, 429);
    options.refusals?.note({ ...request, info, noted: {} }, error);
  }
  respondError(exchange, error);
  exchange.abortIfBlocked();
}

function countTermination({ core, metrics }: PipelineOptions, request: Omit<LabelSource, 'known'>, code: number): void {
  const { info } = request;
  const served = info.isResource ? core.resources.find(info.group, info.version, info.resource) : undefined;
  metrics.terminated({ ...request, known: served !== undefined && hasSubresource(served, info.subresource) }, code);
}

/** Records on the request whether its group and resource are served, and returns the resource. */
function classify({ discovery, core }: PipelineOptions, request: Request): ServedResource | undefined {
  const { info } = request;
  request.noSuchPageAsStatus = core.resources.model.minor >= 38;
  request.notFoundAsStatus = info.isResource ? discovery.hasGroup(info.group) : belowGroup(discovery, info.path);
  if (!info.isResource) return undefined;
  const served = core.resources.find(info.group, info.version, info.resource);
  request.known = served !== undefined && hasSubresource(served, info.subresource);
  return served;
}

function dispatch(options: PipelineOptions, request: Request, aggregator: Aggregator | undefined): Promise<void> {
  if (aggregator || !request.info.isResource) return serveAuthorized(options, request, aggregator ?? options.paths);
  const endpoint = findEndpoint(options.endpoints, request.info);
  if (endpoint) return serveEndpoint(options, request, endpoint);
  return options.connector?.handles(request) ? options.connector.serve(request) : serveResource(options, request);
}

async function serveAuthorized(options: PipelineOptions, request: Request, handler: Aggregator | PathRouter) {
  await authorize(options.authorizer, request.attributes(), request.observer);
  await handler.serve(request);
}

/** As in Go, parameters that cannot be decoded are dropped. */
function parseQuery(text: string): URLSearchParams {
  if (!/%(?![0-9a-f]{2})|;/i.test(text)) return new URLSearchParams(text);
  const readable = text.split('&').filter((part) => !/%(?![0-9a-f]{2})|;/i.test(part));
  return new URLSearchParams(readable.join('&'));
}

/**
 * Closes the connection of an unauthenticated client, since it costs the server more than the client. A client whose
 * certificate is not trusted yet also needs a new handshake.
 */
function closeUnauthenticated(exchange: Exchange): void {
  if (exchange.version === '2') exchange.connection.retire?.();
  else if (exchange.connection.peerCertificate) exchange.addHeaders({ connection: 'close' });
}

/** For the denial log. */
const NO_CREDENTIALS = 'the request has no credentials and anonymous authentication is disabled';

const TOO_MANY = 'Too many requests, please try again later.\n';
const busy = () => errors.tooManyRequests(TOO_MANY.trimEnd());

/** This group is exempt from the limits. */
const PRIVILEGED = 'system:masters';

/** The request's `timeout` parameter in milliseconds, if any. */
function timeoutOf(query: URLSearchParams | undefined): number | undefined {
  const text = query?.get('timeout');
  if (!text) return undefined;
  try {
    return Number(parseDuration(text)) / 1e6;
  } catch (error) {
    throw errors.badRequest(`invalid timeout specified in the request URL - ${messageOf(error)}`);
  }
}

const allottedTime = Buffer.from(
  '{"metadata":{},"status":"Failure","message":"Timeout: request did not complete within the allotted timeout","reason":"Timeout","details":{},"code":504}\n',
);

/** Sends kube-apiserver's timeout response, or aborts a response that has started. */
function respondLate(exchange: Exchange): void {
  if (exchange.status !== 0) exchange.abort();
  else exchange.respond(504, commonHeaders(exchange, 'text/plain; charset=utf-8'), [allottedTime]);
}

const hasSubresource = ({ data }: ServedResource, subresource: string): boolean =>
  subresource === '' || (data.subresources !== undefined && Object.hasOwn(data.subresources, subresource));

/** Whether the path is below /api, or below /apis/GROUP of a known group. */
function belowGroup(discovery: Discovery, path: string): boolean {
  const [, root, group = ''] = path.split('/');
  return root === 'api' || (root === 'apis' && group !== '' && discovery.hasGroup(group));
}

/** Whether the error is a server bug, as opposed to a client disconnect or an unavailable dependency. */
const isFailure = (error: unknown): boolean =>
  !(error instanceof ClientGoneError || error instanceof AuthorizationError || error instanceof StoreUnavailableError);

const nameOf = (error: unknown): string => (isError(error) ? error.name : typeof error);

const isLong = (request: Request | undefined): boolean => request?.info.verb === 'watch';

function answerError(log: Logger, exchange: Exchange, request: Request | undefined, error: unknown): void {
  if (error instanceof ClientGoneError) return;
  try {
    if (error instanceof ApiError) {
      respondError(exchange, error, request?.warnings);
      return;
    }
    if (error instanceof AuthorizationError) {
      respondText(exchange, 500, error.answer(exchange.url));
      return;
    }
    log.error({ err: error, method: exchange.method, path: request?.info.path }, 'request failed');
    // Store outages are reported to the client. Other errors go only to the log.
    if (error instanceof StoreUnavailableError) respondError(exchange, errors.storeUnavailable(error.message));
    else respondError(exchange, errors.internal('the server failed to handle the request'));
  } catch (second) {
    log.error({ err: second }, 'Failed to send an error response');
  }
}
