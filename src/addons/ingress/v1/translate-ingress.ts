import type { Ingress, IngressBackend, IngressRule } from '../../../api/networking/v1.gen.ts';
import type { Steps } from '../../../utils/async/turns.ts';
import { findPort } from '../model/endpoints.ts';
import { readKeyPair } from '../model/key-pair.ts';
import type { Backend, Certificate, Filter, Hostname, HttpRule, ObjectRef, PathMatch } from '../model/model.ts';
import { RegexBudget } from '../model/regex.ts';
import { enclosingPath, ROOT, restricts } from '../model/restrictions.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { actionProblem } from '../model/validate.ts';
import type { Warning } from './annotation-reader.ts';
import { type RuleOptions, readAnnotations } from './annotations.ts';
import type { SharedFeatures } from './features/read-features.ts';
import { restrictingKey } from './foreign-annotations.ts';
import { RESERVE_ANNOTATION, SHARE_ANNOTATION } from './host-owners.ts';
import { sizeProblem } from './limits.ts';
import { type Guard, literalGuard, regexGuard, toPathMatch, usesRegex } from './path-matches.ts';

/** One path or default backend of an Ingress. */
export interface IngressEntry {
  readonly hostname?: Hostname;
  /** The path as written; absent for the default backend. */
  readonly path?: string;
  /**
   * - `guard`: more requests that a restricted path claims.
   * - `regex-guard`: the same, only on a host whose paths are regular expressions.
   * - `closes-host`: answers 503 for the whole host.
   */
  readonly role?: 'guard' | 'regex-guard' | 'closes-host';
  readonly http: HttpRule;
  readonly https: HttpRule;
}

export interface TranslatedIngress {
  readonly source: ObjectRef;
  readonly created: string;
  /** Namespaces that may override paths of its hosts, or "*". */
  readonly sharedWith?: ReadonlySet<string>;
  /** Its wildcard hosts reserve the names under them against other namespaces. */
  readonly reservesHosts?: boolean;
  readonly usesRegex?: boolean;
  readonly entries: readonly IngressEntry[];
  readonly features?: SharedFeatures;
  readonly certificates: readonly Certificate[];
  readonly warnings: readonly Warning[];
}

const NONE: readonly never[] = [];
const MAX_WARNINGS = 20;
const PATHS_PER_STEP = 8;
const H2_PROTOCOLS = ['kubernetes.io/h2c', 'h2c', 'grpc'];

const hostnameOf = (host: string | undefined): Hostname | undefined => host?.replace(/^\*/, '?') || undefined;
const hostnamesOf = (rules: readonly IngressRule[]) => new Set(rules.map(({ host }) => hostnameOf(host)));
const unavailable = (reason: string): Filter[] => [{ type: 'Respond', status: 503, reason }];

/**
 * Fails closed for an Ingress that is not translated: it may be restricted, so its hosts answer 503 and stay reserved.
 */
export function closeIngress({ metadata, spec }: Ingress, reason: string): TranslatedIngress {
  const { namespace = '', name, creationTimestamp: created } = metadata;
  const source = { kind: 'Ingress', namespace, name };
  const rule = { source, match: { path: ROOT }, filters: unavailable(reason), backends: NONE };
  const hostnames = hostnamesOf(spec.rules?.filter(({ http }) => http) ?? []);
  const entries = Array.from(
    hostnames,
    (hostname): IngressEntry => ({ hostname, role: 'closes-host', http: rule, https: rule }),
  );
  return { source, created, reservesHosts: true, entries, certificates: NONE, warnings: NONE };
}

/** Translates one Ingress, without regard to others. */
export function* translateIngress(
  ingress: Ingress,
  references: References,
  settings: Settings,
): Steps<TranslatedIngress> {
  const { namespace = '', name, creationTimestamp: created, annotations } = ingress.metadata;
  const { rules = [], tls = [], defaultBackend } = ingress.spec;
  const source = { kind: 'Ingress', namespace, name };
  const options = readAnnotations(ingress, references);
  const warnings = options.warnings.slice(0, MAX_WARNINGS);
  const warn = (reason: string, message: string) => {
    if (warnings.length < 2 * MAX_WARNINGS && !warnings.some((known) => known.message === message))
      warnings.push({ reason, message });
    return message;
  };
  const sharedWith = annotations?.[SHARE_ANNOTATION];
  const isRestricted = options.blockedBy !== undefined || restricts(options.filters);
  const reserve = annotations?.[RESERVE_ANNOTATION] ?? 'false';
  if (reserve !== 'true' && reserve !== 'false')
    warn('InvalidAnnotation', `${RESERVE_ANNOTATION} must be "true" or "false", and is taken as "true".`);
  const reservesHosts = isRestricted || options.hostsBlockedBy !== undefined || reserve !== 'false';
  const base = {
    source,
    created,
    reservesHosts,
    features: options.features,
    sharedWith: sharedWith ? new Set(sharedWith.split(/[\s,]+/)) : undefined,
  };
  if (options.canary) return { ...base, entries: NONE, certificates: NONE, warnings };

  const closed = (path: PathMatch, reason: string): HttpRule => ({
    source,
    match: { path },
    filters: unavailable(reason),
    backends: NONE,
  });
  const closeHosts = (reason: string, some = rules): IngressEntry[] => {
    const rule = closed(ROOT, reason);
    return Array.from(hostnamesOf(some), (hostname) => ({ hostname, role: 'closes-host', http: rule, https: rule }));
  };
  const tooLarge = sizeProblem(ingress.spec, options.filters);
  if (tooLarge) {
    warn('InvalidRule', tooLarge);
    return {
      ...base,
      entries: isRestricted
        ? closeHosts(
            tooLarge,
            rules.filter(({ http }) => http),
          )
        : NONE,
      certificates: NONE,
      warnings,
    };
  }

  const toRule = (path: PathMatch, backend: IngressBackend, last: readonly Filter[]): HttpRule => {
    const match = { path };
    if (options.blockedBy) return closed(path, options.blockedBy);
    const filters = last.length > 0 ? [...options.filters, ...last] : options.filters;
    const target = toBackend(backend, namespace, options, references);
    const { timeouts, affinity } = options;
    const rule =
      typeof target === 'string'
        ? { source, match, filters: [...filters, ...unavailable(warn('InvalidBackend', target))], backends: NONE }
        : { source, match, filters: filters.length > 0 ? filters : undefined, backends: [target], timeouts, affinity };
    const problem = actionProblem(rule);
    return problem ? closed(path, warn('InvalidRule', `${problem}.`)) : rule;
  };
  const entries: IngressEntry[] = [];
  const tlsHosts = new Set(tls.flatMap(({ hosts }) => (hosts?.length ? hosts.map(hostnameOf) : undefined)));
  const hasPassword = options.filters.some(({ type }) => type === 'BasicAuth');
  const sslRedirect = options.sslRedirect ?? (settings.sslRedirect || hasPassword);
  const add = (
    hostname: Hostname | undefined,
    path: string | undefined,
    https: HttpRule,
    role?: IngressEntry['role'],
  ) => {
    const hasTls = [undefined, hostname, hostname?.replace(/^[^.]*/, '?')].some((one) => tlsHosts.has(one));
    const redirects = options.forceSslRedirect || (hasTls && sslRedirect);
    const { httpsPort: port } = settings;
    const filters: Filter[] = [{ type: 'Redirect', status: 308, scheme: 'https', port }];
    const http = redirects ? { source, match: https.match, filters, backends: NONE } : https;
    entries.push({ hostname, path, role, https, http });
  };

  const budget = new RegexBudget();
  let paths = 0;
  for (const { host, http } of rules) {
    const hostname = hostnameOf(host);
    for (const { path: written = '/', pathType, backend } of http?.paths ?? []) {
      if (++paths % PATHS_PER_STEP === 0) yield;
      const path = written || '/';
      const { match, rewrite, problem } = toPathMatch(path, pathType === 'Exact', options, budget);
      if (problem) {
        const effect = isRestricted ? 'It is restricted, so all that it may match answers 503' : 'It is not served';
        const message = warn('InvalidPath', `A path is invalid: ${problem}. ${effect}.`);
        if (isRestricted) add(hostname, path, closed(enclosingPath(path), message), 'guard');
        continue;
      }
      add(hostname, path, toRule(match, backend, rewrite));
      if (!isRestricted || (path === '/' && pathType !== 'Exact')) continue;
      const addGuard = (guard: Guard | undefined, role: IngressEntry['role']) => {
        if (!guard || guard.match.value === match.value) return;
        const reason = `Other spellings of the restricted path ${path} cannot be matched, so all that begins like it answers 503.`;
        if (guard.isApproximate && role === 'guard') warn('InvalidPath', reason);
        const rule = guard.isApproximate ? closed(guard.match, reason) : toRule(guard.match, backend, rewrite);
        add(hostname, path, rule, role);
      };
      if (match.type !== 'Regex') addGuard(literalGuard(path, pathType, budget), 'guard');
      // An annotation that blocks may be for a controller that reads the path as an expression or a glob.
      const mayBePattern = options.blockedBy !== undefined && /[\\^$*+?()[\]{}|~]/.test(path);
      addGuard(regexGuard(path, budget), mayBePattern ? 'guard' : 'regex-guard');
    }
  }
  if (options.hostsBlockedBy) entries.push(...closeHosts(options.hostsBlockedBy));
  const hostnames = hostnamesOf(rules);
  for (const hostname of options.appRoot ? hostnames : []) {
    const filters = options.appRoot && [options.appRoot];
    add(hostname, '/', { source, match: { path: { type: 'Exact', value: '/' } }, filters, backends: NONE });
  }
  for (const hostname of defaultBackend ? hostnames.add(undefined) : []) {
    if (defaultBackend) add(hostname, undefined, toRule(ROOT, defaultBackend, NONE));
  }

  const certificates = tls.flatMap(({ hosts, secretName }): Certificate[] => {
    if (!secretName) return [];
    const secret = references.secret(namespace, secretName);
    const { value: keyPair, error = `Secret ${namespace}/${secretName} does not exist` } =
      (secret && readKeyPair(secret)) ?? {};
    if (keyPair) return [{ keyPair, hostnames: hosts?.length ? hosts : rules.flatMap(({ host }) => host || []) }];
    warn('InvalidCertificate', `${error}. The default certificate is served instead.`);
    return [];
  });
  return {
    ...base,
    usesRegex: usesRegex(options),
    entries,
    certificates: certificates.length > 0 ? certificates : NONE,
    warnings: warnings.length > 0 ? warnings : NONE,
  };
}

/** Returns the backend, or why there is none. */
function toBackend(
  { service }: IngressBackend,
  namespace: string,
  options: RuleOptions,
  references: References,
): Backend | string {
  if (!service) return 'Resource backends are not supported; use a Service.';
  const { name } = service;
  const port = service.port.name || (service.port.number ?? 0);
  const found = references.service(namespace, name);
  if (!found) return `Service ${name} does not exist in namespace ${namespace}.`;
  if (found.spec.type === 'ExternalName') {
    return `Service ${name} is of type ExternalName, which is not supported; use a Service with an EndpointSlice.`;
  }
  const key = restrictingKey(found.metadata.annotations);
  if (key) return `Annotation ${key} of Service ${name} is not supported, and may restrict access. Remove it.`;
  const servicePort = findPort(found, port, 'TCP');
  if (!servicePort) return `Service ${name} has no TCP port ${port}.`;
  const byAppProtocol: RuleOptions['backend'] = H2_PROTOCOLS.includes(servicePort.appProtocol ?? '')
    ? { protocol: 'h2' }
    : {};
  const { fallback } = options;
  return { service: { namespace, name, port }, ...(fallback && { fallback }), ...(options.backend ?? byAppProtocol) };
}
