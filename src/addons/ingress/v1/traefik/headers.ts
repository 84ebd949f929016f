// The Middleware "headers".
import type { Filter, Header, HeaderChanges } from '../../model/model.ts';
import type { SpecReader } from './spec-reader.ts';

const TEXT_HEADERS = {
  contentSecurityPolicy: 'content-security-policy',
  contentSecurityPolicyReportOnly: 'content-security-policy-report-only',
  referrerPolicy: 'referrer-policy',
  permissionsPolicy: 'permissions-policy',
  customFrameOptionsValue: 'x-frame-options',
  customBrowserXSSValue: 'x-xss-protection',
};
const FLAG_HEADERS = {
  frameDeny: { name: 'x-frame-options', value: 'DENY' },
  contentTypeNosniff: { name: 'x-content-type-options', value: 'nosniff' },
  browserXssFilter: { name: 'x-xss-protection', value: '1; mode=block' },
};

/** An empty value removes the header. */
function changes(map: SpecReader | undefined): Required<Pick<HeaderChanges, 'set' | 'remove'>> {
  const all = (map?.keys ?? []).map((name) => ({ name, value: map?.text(name) ?? '' }));
  return { set: all.filter(({ value }) => value), remove: all.flatMap(({ name, value }) => (value ? [] : name)) };
}

export function headerFilters(
  spec: SpecReader,
  isForeign: boolean,
  warn: (what: string) => void,
): { filters: Filter[]; httpsFilters: Filter[] } {
  if (spec.texts('allowedHosts').length > 0) spec.refuse('allowedHosts', 'is not supported');
  const request = changes(spec.object('customRequestHeaders'));
  // The backend would get the values, and they can be another namespace's tokens.
  if (isForeign && request.set.some(({ name }) => !/^x-forwarded-(proto|port|ssl|scheme)$/i.test(name)))
    spec.refuse('customRequestHeaders', "may hold credentials; copy the Middleware to the Ingress's namespace");
  const response = changes(spec.object('customResponseHeaders'));
  const security: Header[] = [
    ...Object.entries(FLAG_HEADERS).flatMap(([key, header]) => (spec.flag(key) ? header : [])),
    ...Object.entries(TEXT_HEADERS).flatMap(([key, name]) => {
      const value = spec.text(key);
      return value ? { name, value } : [];
    }),
  ];
  const seconds = spec.count('stsSeconds');
  const flags =
    (spec.flag('stsIncludeSubdomains') ? '; includeSubDomains' : '') + (spec.flag('stsPreload') ? '; preload' : '');
  const sts = seconds ? [{ name: 'strict-transport-security', value: `max-age=${seconds}${flags}` }] : [];
  const isForced = spec.flag('forceSTSHeader');
  const set = [...response.set, ...security, ...(isForced ? sts : [])];
  const filters: Filter[] = [
    ...cors(spec, warn),
    { type: 'RequestHeaders', ...request },
    { type: 'ResponseHeaders', set, remove: response.remove },
  ];
  // It selects the host for allowedHosts, which is refused.
  spec.skip('hostsProxyHeaders');
  return { filters, httpsFilters: isForced || !seconds ? [] : [{ type: 'ResponseHeaders', set: sts }] };
}

function cors(spec: SpecReader, warn: (what: string) => void): Filter[] {
  const list = (key: string) => spec.texts(key).flatMap((text) => text.split(/\s*,\s*/));
  const origins = spec.texts('accessControlAllowOriginList');
  const credentials = spec.flag('accessControlAllowCredentials');
  if (credentials && origins.includes('*'))
    warn('the origin * gets no credentials, which would open the site to all others; list the origins');
  const filter: Filter = {
    type: 'Cors',
    // Traefik compares origins as text, so one with a wildcard or a path never matches.
    origins: origins.filter((origin) => origin === '*' || /^\w+:\/\/[^*/]+$/.test(origin)),
    methods: list('accessControlAllowMethods'),
    headers: list('accessControlAllowHeaders'),
    exposeHeaders: list('accessControlExposeHeaders'),
    credentials: credentials && !origins.includes('*'),
    maxAgeSeconds: spec.count('accessControlMaxAge'),
  };
  // The CORS filter always sends Vary.
  spec.skip('addVaryHeader');
  return origins.length > 0 ? [filter] : [];
}
