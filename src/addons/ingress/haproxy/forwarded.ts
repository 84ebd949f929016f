// The client's address, and the headers that describe the client's request to backends.
import type { TrustedProxies } from '../model/model.ts';
import type { Socket } from '../model/sockets.ts';
import { word } from './escape.ts';

/** How many trusted proxies a request may have passed. */
const MAX_HOPS = 4;
const LOOKALIKES = '^(?:proxy$|(?=.*_)x[-_](?:forwarded[-_]|real[-_]ip$))';

const trustedBy = ({ listeners }: Socket): TrustedProxies =>
  listeners.find(({ trustedProxies }) => trustedProxies)?.trustedProxies ?? {};

export function proxyProtocolLines(socket: Socket): string[] {
  const cidrs = trustedBy(socket).proxyProtocol;
  if (!cidrs?.length) return [];
  return [
    ...cidrs.map((cidr) => `acl load_balancer src ${cidr}`),
    'tcp-request connection expect-proxy layer4 if load_balancer',
  ];
}

export function forwardedHeaderLines(socket: Socket, port: number): string[] {
  const cidrs = trustedBy(socket).forwardedHeaders ?? [];
  const set = (name: string, format: string, isValid: string) =>
    `http-request set-header x-forwarded-${name} ${format}` +
    (cidrs.length > 0 ? ` unless { var(txn.proxied) -m found } { req.fhdr(x-forwarded-${name}) ${isValid} }` : '');
  return [
    ...(cidrs.length > 0 ? clientAddressLines(cidrs) : []),
    // CGI-style backends would take Proxy for the variable HTTP_PROXY, and X_Real_IP for X-Real-IP.
    `http-request del-header ${word(LOOKALIKES)} -m reg if { req.hdr_names -m sub _ proxy }`,
    'http-request del-header forwarded',
    'http-request set-header x-forwarded-for %[src]',
    'http-request set-header x-real-ip %[src]',
    set('host', '%[req.fhdr(host)]', '-m found'),
    set('port', String(port), '-m int 1:65535'),
    set('proto', socket.kind === 'TLS' ? 'https' : 'http', '-m str http https'),
  ];
}

/** The client is the last address of X-Forwarded-For that is not a trusted proxy. A client can forge the earlier ones. */
function clientAddressLines(cidrs: readonly string[]): string[] {
  const hops = Array.from({ length: MAX_HOPS }, (_, index) => `req.hdr_ip(x-forwarded-for,-${index + 1})`);
  const areValid = (count: number) => hops.slice(0, count).map((hop) => ` { ${hop} -m found }`);
  return [
    ...cidrs.map((cidr) => `acl trusted_proxy src ${cidr}`),
    // In HAProxy 2.4, set-src lasts for the whole connection.
    'tcp-request session set-var(sess.peer) src',
    'http-request set-src var(sess.peer)',
    'http-request set-var(txn.proxied) bool(true) if trusted_proxy',
    ...hops.map((hop, index) => `http-request set-src ${hop} if trusted_proxy${areValid(index).join('')}`),
  ];
}
