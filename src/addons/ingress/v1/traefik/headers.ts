// The Middleware "headers".

import type * as v from 'valibot';
import type { Filter, Header, HeaderChanges } from '../../model/model.ts';
import { count, flag, map, type Read, refuse, skipped, text, texts } from './spec.ts';

const fields = {
  allowedHosts: texts,
  // It selects the host for allowedHosts, which is refused.
  hostsProxyHeaders: skipped,
  customRequestHeaders: map(text),
  customResponseHeaders: map(text),
  frameDeny: flag,
  contentTypeNosniff: flag,
  browserXssFilter: flag,
  contentSecurityPolicy: text,
  contentSecurityPolicyReportOnly: text,
  referrerPolicy: text,
  permissionsPolicy: text,
  customFrameOptionsValue: text,
  customBrowserXSSValue: text,
  stsSeconds: count,
  stsIncludeSubdomains: flag,
  stsPreload: flag,
  forceSTSHeader: flag,
  accessControlAllowOriginList: texts,
  accessControlAllowCredentials: flag,
  accessControlAllowMethods: texts,
  accessControlAllowHeaders: texts,
  accessControlExposeHeaders: texts,
  accessControlMaxAge: count,
  // The CORS filter always sends Vary.
  addVaryHeader: skipped,
};

type Spec = v.InferOutput<v.ObjectSchema<typeof fields, undefined>>;

const securityHeaders = (spec: Spec): Header[] =>
  [
    { name: 'x-frame-options', value: spec.frameDeny && 'DENY' },
    { name: 'x-content-type-options', value: spec.contentTypeNosniff && 'nosniff' },
    { name: 'x-xss-protection', value: spec.browserXssFilter && '1; mode=block' },
    { name: 'content-security-policy', value: spec.contentSecurityPolicy },
    { name: 'content-security-policy-report-only', value: spec.contentSecurityPolicyReportOnly },
    { name: 'referrer-policy', value: spec.referrerPolicy },
    { name: 'permissions-policy', value: spec.permissionsPolicy },
    { name: 'x-frame-options', value: spec.customFrameOptionsValue },
    { name: 'x-xss-protection', value: spec.customBrowserXSSValue },
  ].flatMap(({ name, value }) => (value ? { name, value } : []));

/** An empty value removes the header. */
function changes(headers: Spec['customRequestHeaders']): Required<Pick<HeaderChanges, 'set' | 'remove'>> {
  const all = [...(headers ?? [])].map(([name, value = '']) => ({ name, value }));
  return { set: all.filter(({ value }) => value), remove: all.flatMap(({ name, value }) => (value ? [] : name)) };
}

export function headerFilters(
  read: Read,
  isForeign: boolean,
  warn: (what: string) => void,
): { filters: Filter[]; httpsFilters: Filter[] } {
  const spec = read(fields);
  if (spec.allowedHosts.length > 0) refuse('headers.allowedHosts', 'is not supported');
  const request = changes(spec.customRequestHeaders);
  // The backend would get the values, and they can be another namespace's tokens.
  if (isForeign && request.set.some(({ name }) => !/^x-forwarded-(proto|port|ssl|scheme)$/i.test(name)))
    refuse('headers.customRequestHeaders', "may hold credentials; copy the Middleware to the Ingress's namespace");
  const response = changes(spec.customResponseHeaders);
  const seconds = spec.stsSeconds;
  const flags = (spec.stsIncludeSubdomains ? '; includeSubDomains' : '') + (spec.stsPreload ? '; preload' : '');
  const sts = seconds ? [{ name: 'strict-transport-security', value: `max-age=${seconds}${flags}` }] : [];
  const isForced = spec.forceSTSHeader;
  const set = [...response.set, ...securityHeaders(spec), ...(isForced ? sts : [])];
  const filters: Filter[] = [
    ...cors(spec, warn),
    { type: 'RequestHeaders', ...request },
    { type: 'ResponseHeaders', set, remove: response.remove },
  ];
  return { filters, httpsFilters: isForced || !seconds ? [] : [{ type: 'ResponseHeaders', set: sts }] };
}

function cors(spec: Spec, warn: (what: string) => void): Filter[] {
  const list = (items: readonly string[]) => items.flatMap((text) => text.split(/\s*,\s*/));
  const origins = spec.accessControlAllowOriginList;
  const credentials = spec.accessControlAllowCredentials;
  if (credentials && origins.includes('*'))
    warn('the origin * gets no credentials, which would open the site to all others; list the origins');
  const filter: Filter = {
    type: 'Cors',
    // Traefik compares origins as text, so one with a wildcard or a path never matches.
    origins: origins.filter((origin) => origin === '*' || /^\w+:\/\/[^*/]+$/.test(origin)),
    methods: list(spec.accessControlAllowMethods),
    headers: list(spec.accessControlAllowHeaders),
    exposeHeaders: list(spec.accessControlExposeHeaders),
    credentials: credentials && !origins.includes('*'),
    maxAgeSeconds: spec.accessControlMaxAge,
  };
  return origins.length > 0 ? [filter] : [];
}
