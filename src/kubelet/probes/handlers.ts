import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect } from 'node:net';
import { domainToASCII } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import type { GRPCAction, HTTPGetAction, TCPSocketAction } from '../../api/core/v1.gen.ts';
import type { AnyContainer } from '../../api/helpers/pod-containers.ts';
import { getOrCreate } from '../../utils/collections/get-or-create.ts';
import { isErrno } from '../../utils/errors/errno.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { baselineMinor, minorVersion } from '../../utils/kubernetes-version.ts';
import { joinHostPort } from '../../utils/net/ip.ts';
import { loadProto } from '../../utils/proto.ts';

/** `message` is for the Unhealthy event. */
export interface ProbeOutcome {
  readonly result: 'success' | 'warning' | 'failure' | 'unknown';
  readonly message: string;
}

/** Maximum response bytes that are read and reported. */
const MAX_BODY_BYTES = 10 * 1024;
const MAX_HEADER_BYTES = 1 << 20;
/** Go ignores these in a request's header map. */
const FRAMING_HEADERS = ['content-length', 'transfer-encoding', 'trailer'];
/** An empty host would mean the node itself. */
const NO_ADDRESS: ProbeOutcome = { result: 'unknown', message: 'the pod has no IP address' };

type RequestHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** A socket that the agent cannot open says nothing about the container. */
const agentFault = (error: Error): ProbeOutcome | undefined =>
  isErrno(error, 'EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS')
    ? { result: 'unknown', message: messageOf(error) }
    : undefined;

/** Resolves a port number or name, or returns the kubelet's error. */
export function resolvePort(port: number | string, container: AnyContainer): number | ProbeOutcome {
  const named = container.ports?.find((p) => p.name === port)?.containerPort;
  const number = typeof port === 'number' ? port : (named ?? Number(port));
  if (typeof port === 'string' && named === undefined && !/^\d+$/.test(port)) {
    const message = `couldn't find port: ${JSON.stringify(port)} in container: ${JSON.stringify(container.name)}`;
    return { result: 'unknown', message };
  }
  return number > 0 && number < 65536 ? number : { result: 'unknown', message: `invalid port number: ${number}` };
}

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
  const { status, location, body } = answer;
  if (status < 200 || status >= 400)
    return { result: 'failure', message: `HTTP probe failed with statuscode: ${status}` };
  if (status >= 300 && location)
    return { result: 'warning', message: `Probe terminated redirects, Response body: ${body}` };
  return { result: 'success', message: body };
}

interface HttpAnswer {
  readonly status: number;
  readonly location?: string;
  readonly body: string;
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
  const path = action.path ?? '/';
  const url = `${scheme}://${joinHostPort(host, port)}${path.startsWith('/') ? '' : '/'}${path}`;
  return fetchOnce(url, requestHeaders(action, userAgent), signal, 10);
}

/** As Go's HTTP client sends them. Node writes a header's characters as bytes, so UTF-8 is encoded here. */
function requestHeaders({ httpHeaders = [] }: HTTPGetAction, userAgent: string): RequestHeaders {
  const headers = new Map<string, string[]>();
  for (const { name, value } of httpHeaders) {
    const lower = name.toLowerCase();
    const isUnicodeHost = lower === 'host' && /\P{ASCII}/u.test(value);
    const text = isUnicodeHost ? value.replace(/^[^:]*/, (domain) => domainToASCII(domain)) : value;
    if (!FRAMING_HEADERS.includes(lower))
      getOrCreate(headers, lower, () => []).push(Buffer.from(text).toString('latin1'));
  }
  getOrCreate(headers, 'user-agent', () => [userAgent]);
  getOrCreate(headers, 'accept', () => ['*/*']);
  // An empty value turns a default off.
  for (const name of ['host', 'user-agent', 'accept']) if (headers.get(name)?.[0] === '') headers.delete(name);
  return Object.fromEntries([...headers].map(([name, values]) => [name, name === 'host' ? values[0] : values]));
}

async function fetchOnce(
  url: string,
  headers: RequestHeaders,
  signal: AbortSignal,
  redirects: number,
): Promise<HttpAnswer | ProbeOutcome> {
  const failed = (why: string): ProbeOutcome => ({ result: 'failure', message: `Get "${url}": ${why}` });
  let target: URL;
  try {
    target = new URL(url);
  } catch {
    return failed('invalid URL');
  }
  if (!/^https?:$/.test(target.protocol))
    return failed(`unsupported protocol scheme "${target.protocol.slice(0, -1)}"`);
  const answer = await new Promise<ProbeOutcome | HttpAnswer>((resolve) => {
    const options = {
      headers,
      // Go accepts bare line feeds and large headers, and shell scripts that answer probes rely on it.
      insecureHTTPParser: true,
      maxHeaderSize: MAX_HEADER_BYTES,
      agent: false as const,
      // Like the kubelet, probes do not verify the pod's certificate.
      rejectUnauthorized: false,
      signal,
    };
    const request = (target.protocol === 'https:' ? httpsRequest : httpRequest)(target, options, (response) => {
      let body = '';
      const status = response.statusCode ?? 0;
      const finish = () => {
        resolve({ status, body, ...(response.headers.location && { location: response.headers.location }) });
        response.destroy();
      };
      response.on('data', (chunk: Buffer) => {
        body += chunk.toString('utf8');
        if (body.length >= MAX_BODY_BYTES) {
          body = body.slice(0, MAX_BODY_BYTES);
          finish();
        }
      });
      response.on('end', finish);
      response.on('error', (error) => resolve(failed(error.message)));
    });
    request.on('upgrade', ({ statusCode = 0 }, socket) => {
      socket.destroy();
      resolve({ status: statusCode, body: '' });
    });
    request.on('error', (error: NodeJS.ErrnoException) =>
      resolve(agentFault(error) ?? failed(goNetworkError(error, target))),
    );
    request.end();
    // Node throws for a request that it cannot send, such as one with a line break in a header.
  }).catch((error: unknown) => failed(messageOf(error)));
  if ('result' in answer) return answer;
  const { status, location } = answer;
  if (status >= 300 && status < 400 && location) {
    const next = URL.canParse(location, target.href) ? new URL(location, target) : undefined;
    if (next && next.hostname === target.hostname) {
      if (redirects === 0) return failed('stopped after 10 redirects');
      return fetchOnce(next.href, headers, signal, redirects - 1);
    }
  }
  return answer;
}

/** Go's network error messages, which users search for. */
function goNetworkError(error: NodeJS.ErrnoException, url: URL): string {
  const address = joinHostPort(
    url.hostname.replace(/^\[|\]$/g, ''),
    Number(url.port || (url.protocol === 'https:' ? 443 : 80)),
  );
  if (error.name === 'TimeoutError' || error.name === 'AbortError') {
    return `context deadline exceeded (Client.Timeout exceeded while awaiting headers)`;
  }
  if (error.code === 'EPROTO' && /wrong version number|packet length too long/.test(error.message)) return NOT_TLS;
  if (error.code === 'ECONNREFUSED') return `dial tcp ${address}: connect: connection refused`;
  if (error.code === 'EHOSTUNREACH') return `dial tcp ${address}: connect: no route to host`;
  if (error.code === 'ETIMEDOUT') return `dial tcp ${address}: i/o timeout`;
  if (error.code === 'ECONNRESET') return /hang up/.test(error.message) ? 'EOF' : 'read: connection reset by peer';
  return error.message;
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

/** The gRPC health checking protocol, without TLS. Never rejects. */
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
  const client = new Client(address, credentials.createInsecure(), {
    'grpc.enable_retries': 0,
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
      (error, answer?: { status?: string }) => {
        client.close();
        if (error) {
          const why =
            error.code === 12
              ? 'error: this server does not implement the grpc health protocol (grpc.health.v1.Health)'
              : error.code === 4 || timeout.aborted
                ? `timeout: health rpc did not complete within ${seconds}s`
                : error.code === 14
                  ? `timeout: failed to connect service ${JSON.stringify(address)} within ${seconds}s: ${error.details}`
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
