// The Middlewares "forwardAuth" and "errors".

import * as v from 'valibot';
import { findPort } from '../../model/endpoints.ts';
import type { BackendTls, ErrorPages, Filter, RequestVariable, Template } from '../../model/model.ts';
import { restricts } from '../../model/restrictions.ts';
import type { References } from '../../model/source.ts';
import { isLimit } from '../../model/validate.ts';
import { readAuthUrl } from '../features/auth-url.ts';
import { count, flag, HeldBack, map, object, type Read, refuse, required, skipped, text, texts } from './spec.ts';
import { caOf } from './tls-option.ts';

export function forwardAuth(
  read: Read,
  namespace: string,
  references: References,
  warn: (what: string) => void,
): Filter {
  const spec = read({
    address: required,
    tls: v.optional(object({ caSecret: text, insecureSkipVerify: flag })),
    authRequestHeaders: texts,
    authResponseHeaders: texts,
    addAuthCookiesToResponse: texts,
    authSigninURL: text,
    preserveRequestMethod: flag,
    headerField: text,
    maxResponseBodySize: text,
    // The proxy has already replaced the forwarded headers of clients that it does not trust.
    trustForwardHeader: skipped,
    // Location is always passed on as it is, and maxBodySize is for forwardBody, which is refused.
    preserveLocationHeader: skipped,
    maxBodySize: skipped,
  });
  const { value: server, error } = readAuthUrl(spec.address, namespace, references);
  if (!server) return refuse('forwardAuth.address', `is invalid: ${error}`);
  if (server.warning) warn(`spec.forwardAuth.address: ${server.warning}`);
  const { caSecret, insecureSkipVerify } = spec.tls ?? {};
  const trust: BackendTls['trust'] = insecureSkipVerify
    ? undefined
    : caSecret
      ? { caPem: caOf('forwardAuth.tls.caSecret', references.secret(namespace, caSecret)) }
      : 'system';
  if (server.tls && trust && !server.tls.serverName)
    refuse('forwardAuth.address', 'needs a DNS name to verify the certificate for');
  // Neither restricts access, so they must not close the route as unknown fields do.
  for (const key of ['headerField', 'maxResponseBodySize'] as const)
    if (spec[key]) warn(`spec.forwardAuth.${key} is not supported, and is ignored`);
  const [only, cookies] = [spec.authRequestHeaders, spec.addAuthCookiesToResponse];
  const signIn = spec.authSigninURL;
  return {
    type: 'ForwardAuth',
    request: {
      destination:
        server.destination.type === 'Remote' && server.tls && trust
          ? { ...server.destination, isVerified: true }
          : server.destination,
      tls: server.tls && { ...server.tls, trust },
      method: spec.preserveRequestMethod ? [{ variable: 'method' }] : undefined,
      uri: [server.path],
      headers: [
        { name: 'host', value: server.host },
        { name: 'x-forwarded-method', value: [{ variable: 'method' }] },
        { name: 'x-forwarded-uri', value: [{ variable: 'uri' }] },
      ],
      onlyHeaders: only.length > 0 ? only : undefined,
    },
    responseHeaders: [...new Set(spec.authResponseHeaders.map((name) => name.toLowerCase()))],
    cookies: cookies.length > 0 ? { names: cookies, always: true } : undefined,
    relayDenial: true,
    signIn: signIn ? [signIn] : undefined,
  };
}

const PLACEHOLDERS = new Map<string, RequestVariable>([
  ['{status}', 'status'],
  ['{originalStatus}', 'originalStatus'],
  ['{url}', 'escapedUrl'],
]);

function parseRange(text: string): readonly [from: number, to: number] {
  const [from = 0, to = from] = text.split('-').map(Number);
  return [from, to];
}

/** `heldBack` tells why a query with {url} must not be served yet. */
export function errorPages(
  read: Read,
  own: string,
  references: References,
  heldBack: () => string | undefined,
): Filter {
  const service = object({ name: required, port: required, namespace: text, kind: text });
  const spec = read({ status: texts, statusRewrites: map(count), service, query: text });
  const statuses = spec.status.flatMap((ranges) => ranges.split(',')).map(parseRange);
  const statusRewrites =
    spec.statusRewrites && [...spec.statusRewrites].map(([range, to = 0]) => [...parseRange(range), to] as const);
  const { name, port: given, namespace = own, kind = 'Service' } = spec.service;
  if (namespace !== own) refuse('errors.service.namespace', "must be the Middleware's");
  if (kind !== 'Service') refuse('errors.service.kind', 'must be Service');
  const port = Number(given) || given;
  if (!findPort(references.service(namespace, name), port, 'TCP'))
    refuse('errors.service.name', `names no Service with the port ${port}`);
  const query = spec.query?.replace(/^\/?/, '/') ?? '/';
  const reason = query.includes('{url}') && heldBack();
  if (reason) throw new HeldBack(reason);
  const uri: Template = query.split(/(\{\w+\})/).map((part) => {
    const variable = PLACEHOLDERS.get(part);
    return variable ? { variable } : part;
  });
  const destination = { type: 'Service', service: { namespace, name, port } } as const;
  return {
    type: 'ErrorPages',
    statuses,
    request: { destination, uri },
    keepStatus: true,
    statusRewrites,
    coversLogins: true,
  };
}

const overlap = (a: ErrorPages, b: ErrorPages) =>
  a !== b && a.statuses.some(([from, to]) => b.statuses.some(([start, end]) => from <= end && start <= to));

const hasUrl = ({ request }: ErrorPages) =>
  request.uri.some((part) => typeof part === 'object' && 'variable' in part && part.variable === 'escapedUrl');

/** What Traefik does otherwise with `filter`, because of the errors Middlewares among the `earlier` filters. */
export function differenceAfterErrors(filter: Filter, earlier: readonly Filter[]): string | undefined {
  const pages = earlier.filter((one) => one.type === 'ErrorPages');
  if (filter.type === 'ForwardAuth')
    return pages.some((a) => pages.some((b) => overlap(a, b)))
      ? 'two earlier errors Middlewares cover one status; its refusal gets the page of the later one, and in Traefik of the first'
      : undefined;
  if (filter.type === 'ReplacePath' && pages.some(hasUrl))
    return "{url} in the earlier errors Middleware has the client's path, and in Traefik the changed one";
  if ((restricts([filter]) || isLimit(filter)) && pages.some(({ statuses }) => statuses.some(([from]) => from < 500)))
    return 'its refusals do not get the pages of the earlier errors Middleware, which replaces only those of forwardAuth and backends';
  return undefined;
}
