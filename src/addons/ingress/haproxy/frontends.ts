import { isIPv6 } from 'node:net';
import { familyOf, familyOfRange } from '../../../lib/net/ip.ts';
import type { HttpRule } from '../model/model.ts';
import { normalizePath, prefixOf } from '../model/paths.ts';
import { quoteRegex } from '../model/regex.ts';
import { restricts } from '../model/restrictions.ts';
import { isNamed, type Socket, tlsOf } from '../model/sockets.ts';
import { MAX_TIMEOUT_MS } from '../model/validate.ts';
import { argument, digest, equalTo, otherThanRegex, wholeRegex, word } from './escape.ts';
import { forwardedHeaderLines, proxyProtocolLines } from './forwarded.ts';
import { respond } from './respond.ts';

/** What the frontends of a socket need besides the socket. */
export interface FrontendOptions {
  /** Also listen on IPv6 where a listener has no address. */
  readonly ipv6: boolean;
  readonly accessLog: boolean;
  /** The addresses and ranges that may connect to a private listener without its Service. */
  readonly directClients?: readonly string[] | undefined;
  /** The directory of internal sockets as servers see it, which is after chroot. */
  readonly jail: string;
}

export const socketName = (socket: Socket): string => socket.key.replace('/', '_').replaceAll(':', '_');
export const crtListOf = (socket: Socket): string => `${socketName(socket)}.list`;

/** Values of the paths map that hand a TLS connection to the frontend that terminates it. */
export const TERMINATE = { HTTP: 'https', TLS: 'tls' } as const;

/** The backend through which subrequests reach the routes of a socket. Only Ingresses' sockets have one. */
export const selfBackendOf = (socket: Socket): string | undefined =>
  socket.kind !== 'TCP' && socket.listeners.some(({ owner }) => owner.kind === 'IngressClass')
    ? `self_${digest(socket.key).slice(0, 8)}`
    : undefined;

const section = (header: string, lines: readonly string[]) =>
  `${header}\n${lines.map((line) => `  ${line}\n`).join('')}`;

/** The Host of the node's health check. It is invalid, so HAProxy answers with 400 and no route sees it. */
export const CHECK_HOST = 'skiff/check';

const DICE = 'set-var(txn.dice) rand(10000),add(10000)';
const pickBackend = (otherwise: string) =>
  `use_backend %[var(txn.route),field(2,|),concat(/,txn.dice),map_beg(targets.map,${otherwise})]`;

const logFormat = (fields: string) =>
  `log-format '{"time":%Ts.%ms,"client":"%ci",${fields},"bytes":%B,"route":"%[var(txn.route),field(2,|),field(1,/,3)]","endpoint":"%si:%sp","termination":"%ts"}'`;
// Without the query, which may hold credentials.
const HTTP_LOG = logFormat(
  '"method":"%[capture.req.method,json(utf8s)]","host":"%[var(txn.host),json(utf8s)]","path":"%[var(txn.path),bytes(0,512),json(utf8s)]","status":%ST,"ms":%Ta',
);
const TCP_LOG = logFormat('"port":%fp,"ms":%Tt');

function logLines({ accessLog }: FrontendOptions, format: string): string[] {
  if (!accessLog) return [];
  return [
    'log stdout len 4096 format raw local0',
    'option dontlognull',
    format,
    `error-log-format '{"time":%Ts.%ms,"client":"%ci","error":"%[fc_err_str]"}'`,
  ];
}

function publicBinds({ address, port }: Socket, { ipv6 }: FrontendOptions): string[] {
  if (address === undefined) return [`ipv4@:${port}`, ...(ipv6 ? [`ipv6@:${port} v6only`] : [])];
  // "transparent" allows an address that the node does not have yet.
  return [`${isIPv6(address) ? 'ipv6' : 'ipv4'}@${address}:${port} transparent`];
}

const internalBind = (name: string) => `unix@../jail/${name}.sock mode 666`;

/** Sets the variable to the virtual host for the name in txn.NAME: exact, then one-label wildcard, then by suffix. */
function hostLookup(phase: string, socket: Socket, name: string, variable: string): string[] {
  const set = `${phase} set-var(txn.${variable})`;
  const unlessFound = `unless { var(txn.${variable}) -m found }`;
  return [
    `${set} var(txn.${name}),concat(|${socket.key}),map_str(hosts.map)`,
    `${set} var(txn.${name}),field(2,.,0),concat(|?${socket.key}),map_str(hosts.map) ${unlessFound}`,
    `${set} str(),concat(,txn.${name},|${socket.key}),map_end(wildcards.map) ${unlessFound}`,
  ];
}

/** A rule that a path lookup cannot decide. It applies if it comes before the rule that the lookup found. */
export function conditionLines(vhost: string, rank: number, rule: HttpRule, id: string): string[] {
  const { path, method, headers = [], query = [] } = rule.match;
  const compare = (type: string, value: string) => (type === 'Regex' ? `-m reg ${wholeRegex(value)}` : equalTo(value));
  // A client could otherwise evade a restriction with a path on which the expression reaches the backtracking limit.
  const isNegated = path.type === 'Regex' && restricts(rule.filters);
  const pathTest = {
    Regex: () => (isNegated ? `-m reg ${otherThanRegex(path.value)}` : compare('Regex', path.value)),
    Exact: () => equalTo(normalizePath(path.value)),
    Prefix: () => compare('Regex', `${quoteRegex(prefixOf(path.value))}${path.partial ? '.*' : '(?:/.*)?'}`),
  }[path.type]();
  const tests = [
    `var(txn.path) ${pathTest}`,
    ...(method ? [`method,concat() ${equalTo(method)}`] : []),
    ...headers.map(({ type, name, value }) => `req.fhdr(${argument(name)}) ${compare(type, value)}`),
    ...query.map(({ type, name, value }) => `urlp(${argument(name)}),url_dec(1) ${compare(type, value)}`),
  ];
  // Named ACLs, because a line has at most 64 words.
  const names = tests.map((_, index) => `${id}_${index}`);
  const applies = `{ var(txn.vhost) -m str ${word(vhost)} } { var(txn.route),field(1,|) -m int gt ${rank} }`;
  return [
    ...tests.map((test, index) => `acl ${names[index]} ${test}`),
    `http-request set-var(txn.route) var(txn.vhost),concat(@${rank}@),map_beg(paths.map) if ${applies} ${isNegated ? '!' : ''}${names.join(' ')}`,
  ];
}

function httpLines(socket: Socket, conditions: readonly string[], options: FrontendOptions): string[] {
  const secure = socket.kind === 'TLS';
  const port = socket.listeners.find((listener) => listener.protocol === 'HTTP')?.externalPort ?? socket.port;
  const misdirected = [
    'http-request set-var(txn.sni) ssl_fc_sni,lower',
    ...hostLookup('http-request', socket, 'sni', 'sni_vhost'),
    'http-request set-var(txn.listener) var(txn.vhost),field(2,|)',
    `${respond(421)} if { ssl_fc } { var(txn.listener) -m found } !{ var(txn.sni_vhost),field(2,|),strcmp(txn.listener) eq 0 }`,
  ];
  const hostnames = new Set(socket.listeners.filter(isNamed).map(({ hostname }) => hostname));
  return [
    'mode http',
    'timeout client 10m',
    'timeout http-request 30s',
    'timeout http-keep-alive 60s',
    // After a reload, closing idle connections at once would race with requests already sent on them.
    'option idle-close-on-response',
    ...logLines(options, HTTP_LOG),
    ...(options.accessLog
      ? [`http-request set-log-level silent if { req.fhdr(host) -m str ${CHECK_HOST} } { src_is_local }`]
      : []),
    // Reject malformed request targets, whose path backends would parse differently.
    `${respond(400)} if { url_sub ${word('#')} } || !{ url_beg / } !{ url_reg ${word('^[A-Za-z]+://')} } !{ url * }`,
    // Authentication servers and redirects get a URL that is built from Host.
    `${respond(400)} if { req.fhdr(host) -m sub ${[...'/?#@\\'].map((one) => word(one)).join(' ')} }`,
    'http-request set-var(txn.query) query if { path_sub % }',
    // Normalization would change the query too, which may be signed, and refuse a stray "%" in it.
    'http-request set-query - if { var(txn.query) -m found }',
    ...['percent-to-uppercase', 'percent-decode-unreserved'].map(
      (step) => `http-request normalize-uri ${step} strict if { path_sub % }`,
    ),
    'http-request set-query %[var(txn.query)] if { var(txn.query) -m found }',
    ...['path-strip-dot', 'path-strip-dotdot full'].map(
      (step) => `http-request normalize-uri ${step} if { path_sub /. }`,
    ),
    'http-request set-var(txn.host) req.fhdr(host),host_only,rtrim(.)',
    'http-request set-var(txn.path) path',
    `http-request set-var(txn.path) "path,regsub('(/|%2F)+',/,g)" if { path_sub // %2F }`,
    `${respond(400)} if { path_sub %2F } { var(txn.path),concat(/) -m sub /../ /./ }`,
    ...(port === (secure ? 443 : 80) ? [] : [`http-request set-var(txn.port) str(:${port})`]),
    ...hostLookup('http-request', socket, 'host', 'vhost'),
    ...(secure && hostnames.size > 1 ? misdirected : []),
    ...forwardedHeaderLines(socket, port),
    `http-request ${DICE}`,
    'http-request set-var(txn.route) var(txn.vhost),concat(,txn.path,/?),map_beg(paths.map)',
    ...(conditions.length > 0 ? ['http-request allow if { var(txn.route) -m beg 0| }', ...conditions] : []),
    pickBackend('unmatched'),
    'default_backend unmatched',
  ];
}

function tcpLines(options: FrontendOptions, routing: readonly string[]): string[] {
  const start = ['mode tcp', 'timeout client 1h', ...logLines(options, TCP_LOG)];
  return [...start, `tcp-request content ${DICE}`, ...routing, pickBackend('closed'), 'default_backend closed'];
}

function byServerName(socket: Socket, fetch: string, key: string): string[] {
  return [
    `tcp-request content set-var(txn.host) ${fetch},lower`,
    ...hostLookup('tcp-request content', socket, 'host', 'vhost'),
    `tcp-request content set-var(txn.route) var(txn.vhost),concat(${key}),map_beg(paths.map)`,
  ];
}

/** Holds while a firewall reload has removed the rules of private-ports.ts. `dst` is the address before IPv4's DNAT. */
function privateLines({ listeners, port }: Socket, { directClients = [] }: FrontendOptions): string[] {
  if (!listeners.some(({ isPrivate }) => isPrivate)) return [];
  const clients = directClients.filter((client) => familyOf(client) ?? familyOfRange(client)).sort();
  return [
    ...clients.map((client) => `acl direct_client src ${client}`),
    'acl direct_client src_is_local',
    `tcp-request connection reject if { dst_port ${port} } !direct_client { dst_is_local }`,
  ];
}

interface SocketPlan {
  readonly conditions: readonly string[];
  /** The CAs of client certificates for the whole socket. */
  readonly caFile?: string;
  /** The crt-list options of hosts that have their own CAs. */
  readonly clientTrust?: ReadonlyMap<string, string>;
}

/** The frontends of a socket other than UDP. */
export function renderFrontends(
  socket: Socket,
  { conditions, caFile, clientTrust = new Map() }: SocketPlan,
  options: FrontendOptions,
): string {
  const name = socketName(socket);
  const frontend = (id: string, binds: readonly string[], suffix: string, lines: readonly string[]) =>
    section(`frontend ${id} from frontends`, [
      ...binds.map((bind) => `bind ${bind}${suffix}`),
      ...(id === name ? [...privateLines(socket, options), ...proxyProtocolLines(socket)] : []),
      ...lines,
    ]);
  const self = selfBackendOf(socket);
  const http = (id: string, on: readonly string[], suffix: string) => {
    const lines = httpLines(socket, conditions, options);
    if (!self) return frontend(id, on, suffix, lines);
    const server = `server self unix@${options.jail}/${self}.sock send-proxy-v2`;
    return (
      frontend(id, on, suffix, [`bind ${internalBind(self)} accept-proxy`, ...lines]) +
      section(`backend ${self} from internal`, ['mode http', 'option http-server-close', server])
    );
  };
  const binds = publicBinds(socket, options);
  if (socket.kind === 'HTTP') return http(name, binds, '');
  if (socket.kind === 'TCP') {
    const route = `tcp-request content set-var(txn.route) str(${socket.key}@),map_beg(paths.map)`;
    return frontend(name, binds, '', tcpLines(options, [route]));
  }

  const optional = socket.listeners.some((listener) => tlsOf(listener)?.clientValidation?.optional);
  const verify = optional ? 'optional ca-ignore-err all crt-ignore-err all' : 'required';
  const ssl = ` ssl crt-list ${crtListOf(socket)}${caFile ? ` ca-file ${caFile} verify ${verify}` : ''}`;
  const https = (id: string, on: readonly string[], suffix: string) =>
    http(id, on, `${suffix}${ssl}${clientTrustOptions(clientTrust)} alpn h2,http/1.1`) +
    clientTrustSection(clientTrust);
  if (socket.listeners.every(({ protocol }) => protocol === 'HTTP')) return https(name, binds, '');

  // Passthrough needs the server name before the handshake, so termination happens behind a second, internal socket.
  const sections: string[] = [];
  const routing = [
    'tcp-request inspect-delay 10s',
    'tcp-request content reject unless { req.ssl_hello_type 1 }',
    ...byServerName(socket, 'req.ssl_sni', '@hello@'),
  ];
  for (const protocol of ['HTTP', 'TLS'] as const) {
    if (!socket.listeners.some((listener) => listener.protocol === protocol && listener.tls)) continue;
    const id = `${name}_${TERMINATE[protocol]}`;
    const selected = `if { var(txn.route) -m str ${TERMINATE[protocol]} }`;
    routing.push(`tcp-request content set-log-level silent ${selected}`, `use_backend to_${id} ${selected}`);
    const inner = [internalBind(id)];
    sections.push(
      section(`backend to_${id} from internal`, [
        'mode tcp',
        `server inner unix@${options.jail}/${id}.sock send-proxy-v2`,
      ]),
      protocol === 'HTTP'
        ? https(id, inner, ' accept-proxy')
        : frontend(id, inner, ` accept-proxy${ssl}`, tcpLines(options, byServerName(socket, 'ssl_fc_sni', '@stream@'))),
    );
  }
  return frontend(name, binds, '', tcpLines(options, routing)) + sections.join('');
}

/** The rules decide about an invalid certificate, so that the client gets an HTTP answer. */
function clientTrustOptions(byHost: ReadonlyMap<string, string>): string {
  if (byHost.size === 0) return '';
  return ` ca-ignore-err all crt-ignore-err all${hasSeveralCas(byHost) ? ' no-tls-tickets' : ''}`;
}

/** TLS 1.3 can resume a session under another server name, and would carry over the verdict of the first name's CAs. */
const hasSeveralCas = (byHost: ReadonlyMap<string, string>) => new Set(byHost.values()).size > 1;

/** The comment makes a change of CAs reload HAProxy, which ends the sessions that the previous ones verified. */
function clientTrustSection(byHost: ReadonlyMap<string, string>): string {
  if (byHost.size === 0) return '';
  const comment = `# client CAs ${digest(JSON.stringify([...byHost]))}`;
  return section('global', [comment, ...(hasSeveralCas(byHost) ? ['tune.ssl.cachesize 0'] : [])]);
}

/** Receives the subrequests of Lua actions. The paths map has their backend or target. */
export const SUBREQUEST_FRONTEND = section('frontend subrequests from frontends', [
  `bind ${internalBind('subrequests')} accept-proxy`,
  'mode http',
  'timeout client 70s',
  'http-request set-var(txn.route) req.fhdr(x-skiff-target),concat(@),map_beg(paths.map)',
  'http-request return status 503 unless { var(txn.route) -m found }',
  'http-request del-header x-skiff-target',
  // Only a server's response passes the http-response rules.
  'http-response set-var(txn.answered) bool(true)',
  'http-response del-header x-skiff-failure',
  'http-after-response set-header x-skiff-failure no-response unless { var(txn.answered) -m found }',
  'http-after-response set-header x-skiff-failure unknown-target unless { var(txn.route) -m found }',
  'use_backend %[var(txn.route)] if { var(txn.route) -m beg self_ }',
  'use_backend %[var(txn.route),map_beg(targets.map,unmatched)]',
]);

/** Passes the connections to an internal socket on to the TCP backend of a target. */
export const relayFrontend = (socket: string, target: string): string =>
  section(`frontend ${socket} from frontends`, [
    `bind ${internalBind(socket)}`,
    'mode tcp',
    `timeout client ${MAX_TIMEOUT_MS}`,
    `use_backend %[str(${target}),map_beg(targets.map,closed)]`,
  ]);

/** Receives the copies that the Lua action `mirror` sends. */
export const MIRROR_FRONTEND = section('frontend mirror from frontends', [
  `bind ${internalBind('mirror')}`,
  'mode http',
  'timeout client 30s',
  `http-request ${DICE}`,
  'http-request set-var(txn.target) req.fhdr(x-skiff-target,-1)',
  'http-request set-var(txn.route) str(0|),concat(,txn.target)',
  'http-request del-header x-skiff-target',
  pickBackend('unmatched'),
]);
