import { connect } from 'node:net';
import { domainToASCII } from 'node:url';
import { Client, connectivityState, credentials, Metadata } from '@grpc/grpc-js';
import type { GRPCAction, HTTPGetAction, TCPSocketAction } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { baselineMinor, minorVersion } from '../../../lib/kubernetes-version.ts';
import { joinHostPort } from '../../../lib/net/ip.ts';
import { loadProto } from '../../../lib/proto.ts';
import { ProbeTls } from './grpc-tls.ts';
import { endpointOf, exchange, type RequestHeaders } from './http-exchange.ts';
import type { HttpAnswer } from './http-response.ts';
import { resolvePort } from './port.ts';
import { requestTarget } from './request-target.ts';

/** `message` is for the Unhealthy event. */
export interface ProbeOutcome {
  readonly result: 'success' | 'warning' | 'failure' | 'unknown';
  readonly message: string;
}

const REDIRECTS = [301, 302, 303, 307, 308];
/** Go ignores these in a request's header map. */
const FRAMING_HEADERS = ['Content-Length', 'Transfer-Encoding', 'Trailer'];
/** An empty host would mean the node itself. */
const NO_ADDRESS: ProbeOutcome = { result: 'unknown', message: 'the pod has no IP address' };

/** A socket that the agent cannot open says nothing about the container. */
const agentFault = (error: unknown): ProbeOutcome | undefined =>
  isErrno(error, 'EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS')
    ? { result: 'unknown', message: messageOf(error) }
    : undefined;

/**
 * Runs one HTTP probe. 200 to 399 is success. A redirect is followed on the same host, and is a warning otherwise.
 * Never rejects.
 */
export async function probeHttp(
  action: HTTPGetAction,
  podIP: string,
  container: AnyContainer,
  timeout: AbortSignal,
  minor = baselineMinor,
): Promise<ProbeOutcome> {
  const answer = await httpGet(action, podIP, container, `kube-probe/${minorVersion(minor)}`, timeout);
  if ('result' in answer) return answer;
  const { status, body, bodyError } = answer;
  // As in Kubernetes, a response whose body breaks off or stalls counts as neither.
  if (bodyError) return { result: 'unknown', message: bodyError };
  if (status < 200 || status >= 400)
    return { result: 'failure', message: `HTTP probe failed with statuscode: ${status}` };
  if (status >= 300) return { result: 'warning', message: `Probe terminated redirects, Response body: ${body}` };
  return { result: 'success', message: body };
}

export const NOT_TLS = 'http: server gave HTTP response to HTTPS client';

/** The request of a probe or hook. Follows redirects to the same host. Without a response, resolves with the failure. */
export function httpGet(
  action: HTTPGetAction,
  podIP: string,
  container: AnyContainer,
  userAgent: string,
  signal: AbortSignal,
): Promise<HttpAnswer | ProbeOutcome> {
  const port = resolvePort(action.port, container);
  if (typeof port !== 'number') return Promise.resolve(port);
  const host = action.host || podIP;
  if (!host) return Promise.resolve(NO_ADDRESS);
  const scheme = (action.scheme ?? 'HTTP').toLowerCase();
  const url = `${scheme}://${joinHostPort(host, port)}${requestTarget(action.path ?? '')}`;
  return fetchOnce(url, requestHeaders(action, userAgent), signal, action.protocol === 'HTTP2', 10);
}

/** As Go's HTTP client sends them, in its case. */
function requestHeaders({ httpHeaders = [] }: HTTPGetAction, userAgent: string): RequestHeaders {
  const headers = new Map<string, string[]>();
  for (const { name, value } of httpHeaders) {
    const canonical = name.toLowerCase().replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
    const isUnicodeHost = canonical === 'Host' && /\P{ASCII}/u.test(value);
    const text = isUnicodeHost ? value.replace(/^[^:]*/, (domain) => domainToASCII(domain)) : value;
    if (!FRAMING_HEADERS.includes(canonical)) getOrCreate(headers, canonical, () => []).push(text);
  }
  getOrCreate(headers, 'User-Agent', () => [userAgent]);
  getOrCreate(headers, 'Accept', () => ['*/*']);
  // An empty value turns a default off.
  for (const name of ['Host', 'User-Agent', 'Accept']) if (headers.get(name)?.[0] === '') headers.delete(name);
  return headers;
}

async function fetchOnce(
  url: string,
  headers: RequestHeaders,
  signal: AbortSignal,
  isH2c: boolean,
  redirects: number,
): Promise<HttpAnswer | ProbeOutcome> {
  const failed = (why: string): ProbeOutcome => ({ result: 'failure', message: `Get "${url}": ${why}` });
  const target = URL.parse(url);
  if (!target) return failed('invalid URL');
  if (!/^https?:$/.test(target.protocol))
    return failed(`unsupported protocol scheme "${target.protocol.slice(0, -1)}"`);
  let answer: HttpAnswer;
  try {
    answer = await exchange(target, headers, signal, isH2c);
  } catch (error) {
    return agentFault(error) ?? failed(signal.aborted ? TIMED_OUT : goNetworkError(error, target));
  }
  const { status, location = '' } = answer;
  const next = location && REDIRECTS.includes(status) ? URL.parse(location, target.href) : undefined;
  if (next?.hostname !== target.hostname) return answer;
  if (redirects === 0) return failed('stopped after 10 redirects');
  // The probe's Host header follows only a relative redirect.
  const kept = URL.canParse(location) ? new Map([...headers].filter(([name]) => name !== 'Host')) : headers;
  return fetchOnce(next.href, kept, signal, isH2c, redirects - 1);
}

const TIMED_OUT = 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)';

/** Go's network error messages, which users search for. */
function goNetworkError(error: unknown, url: URL): string {
  const { host, port } = endpointOf(url);
  const address = joinHostPort(host, port);
  const message = messageOf(error);
  if (/wrong version number|packet length too long/.test(message)) return NOT_TLS;
  if (isErrno(error, 'ECONNREFUSED')) return `dial tcp ${address}: connect: connection refused`;
  if (isErrno(error, 'EHOSTUNREACH')) return `dial tcp ${address}: connect: no route to host`;
  if (isErrno(error, 'ETIMEDOUT')) return `dial tcp ${address}: i/o timeout`;
  return isErrno(error, 'ECONNRESET') ? 'read: connection reset by peer' : message;
}

/** Success when the port accepts a connection. Never rejects. */
export function probeTcp(
  action: TCPSocketAction,
  podIP: string,
  container: AnyContainer,
  timeout: AbortSignal,
): Promise<ProbeOutcome> {
  const port = resolvePort(action.port, container);
  if (typeof port !== 'number') return Promise.resolve(port);
  const host = action.host || podIP;
  if (!host) return Promise.resolve(NO_ADDRESS);
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const finish = (outcome: ProbeOutcome) => {
      socket.destroy();
      resolve(outcome);
    };
    socket.once('connect', () => finish({ result: 'success', message: '' }));
    timeout.addEventListener('abort', () =>
      finish({ result: 'failure', message: `dial tcp ${joinHostPort(host, port)}: i/o timeout` }),
    );
    socket.once('error', (error: NodeJS.ErrnoException) => {
      const why =
        error.code === 'ECONNREFUSED'
          ? 'connect: connection refused'
          : error.code === 'EHOSTUNREACH'
            ? 'connect: no route to host'
            : error.message;
      finish(agentFault(error) ?? { result: 'failure', message: `dial tcp ${joinHostPort(host, port)}: ${why}` });
    });
  });
}

const healthProto = `
service Health { rpc Check(HealthCheckRequest) returns (HealthCheckResponse); }
message HealthCheckRequest { string service = 1; }
message HealthCheckResponse { ServingStatus status = 1; }
enum ServingStatus { UNKNOWN = 0; SERVING = 1; NOT_SERVING = 2; SERVICE_UNKNOWN = 3; }
`;

/** The gRPC health checking protocol. Never rejects. */
export function probeGrpc(
  action: GRPCAction,
  podIP: string,
  timeout: AbortSignal,
  seconds: number,
): Promise<ProbeOutcome> {
  if (!podIP) return Promise.resolve(NO_ADDRESS);
  const method = loadProto('grpc.health.v1', healthProto).service('grpc.health.v1.Health').Check;
  if (!method) throw new Error('the gRPC health service has no method Check');
  const address = joinHostPort(podIP, action.port);
  const client = new Client(address, action.mode === 'TLS' ? new ProbeTls() : credentials.createInsecure(), {
    'grpc.enable_retries': 0,
    'grpc.initial_reconnect_backoff_ms': 250,
    // The agent's proxy variables are for image pulls, and a proxy cannot reach pods.
    'grpc.enable_http_proxy': 0,
    // A shared connection would carry an earlier probe's failure and reconnect backoff.
    'grpc.use_local_subchannel_pool': 1,
  });
  return new Promise((resolve) => {
    const call = client.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      { service: action.service ?? '' },
      // As in Kubernetes, the server has the whole timeout to start listening.
      new Metadata({ waitForReady: true }),
      (error, answer?: { status?: string }) => {
        const isConnected = client.getChannel().getConnectivityState(false) === connectivityState.READY;
        client.close();
        if (error) {
          const why =
            error.code === 12
              ? 'error: this server does not implement the grpc health protocol (grpc.health.v1.Health)'
              : timeout.aborted && !isConnected
                ? `timeout: failed to connect service ${JSON.stringify(address)} within ${seconds}s: context deadline exceeded`
                : error.code === 4 || timeout.aborted
                  ? `timeout: health rpc did not complete within ${seconds}s`
                  : `error: health rpc probe failed: ${error.details}`;
          resolve({ result: 'failure', message: why });
        } else if (answer?.status === 'SERVING') {
          resolve({ result: 'success', message: 'service healthy' });
        } else {
          resolve({
            result: 'failure',
            message: `service unhealthy (responded with ${JSON.stringify(answer?.status)})`,
          });
        }
      },
    );
    timeout.addEventListener('abort', () => call.cancel());
  });
}
