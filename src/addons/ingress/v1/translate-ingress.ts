import type { Ingress, IngressBackend } from '../../../api/networking/v1.gen.ts';
import { findPort } from '../model/endpoints.ts';
import { hostnameCovers } from '../model/hostnames.ts';
import { readKeyPair } from '../model/key-pair.ts';
import type { Backend, Certificate, Filter, Hostname, HttpRule, ObjectRef, PathMatch } from '../model/model.ts';
import { regexProblem } from '../model/regex.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { actionProblem, matchProblem } from '../model/validate.ts';
import type { Warning } from './annotation-reader.ts';
import { type RuleOptions, readAnnotations } from './annotations.ts';

/** One path or default backend of an Ingress. */
export interface IngressEntry {
  readonly hostname?: Hostname;
  /** The path as written; absent for the default backend. */
  readonly path?: string;
  readonly http: HttpRule;
  readonly https: HttpRule;
}

export interface TranslatedIngress {
  readonly source: ObjectRef;
  readonly entries: readonly IngressEntry[];
  readonly certificates: readonly Certificate[];
  readonly warnings: readonly Warning[];
}

const NONE: readonly never[] = [];
const ROOT: PathMatch = { type: 'Prefix', value: '/' };
const H2_PROTOCOLS = ['kubernetes.io/h2c', 'h2c', 'grpc'];

const hostnameOf = (host: string | undefined): Hostname | undefined => host?.replace(/^\*/, '?') || undefined;
const unavailable = (reason: string): Filter[] => [{ type: 'Respond', status: 503, reason }];

/** Translates one Ingress, without regard to others. */
export function translateIngress(ingress: Ingress, references: References, settings: Settings): TranslatedIngress {
  const { namespace = '', name } = ingress.metadata;
  const { rules = [], tls = [], defaultBackend } = ingress.spec;
  const source = { kind: 'Ingress', namespace, name };
  const options = readAnnotations(ingress, references);
  const warnings = [...options.warnings];
  const warn = (reason: string, message: string) => {
    if (!warnings.some((known) => known.message === message)) warnings.push({ reason, message });
    return message;
  };
  if (options.canary) {
    warn('UnsupportedAnnotation', 'A canary Ingress is not served. Use an HTTPRoute with weighted backends.');
    return { source, entries: NONE, certificates: NONE, warnings };
  }

  const toRule = (path: PathMatch, backend: IngressBackend, last: readonly Filter[]): HttpRule => {
    const match = { path };
    if (options.blockedBy) return { source, match, filters: unavailable(options.blockedBy), backends: NONE };
    const filters = last.length > 0 ? [...options.filters, ...last] : options.filters;
    const target = toBackend(backend, namespace, options, references);
    const { timeouts, affinity } = options;
    const rule =
      typeof target === 'string'
        ? { source, match, filters: [...filters, ...unavailable(warn('InvalidBackend', target))], backends: NONE }
        : { source, match, filters: filters.length > 0 ? filters : undefined, backends: [target], timeouts, affinity };
    const problem = actionProblem(rule);
    return problem ? { source, match, filters: unavailable(warn('InvalidRule', `${problem}.`)), backends: NONE } : rule;
  };
  const entries: IngressEntry[] = [];
  const add = (hostname: Hostname | undefined, path: string | undefined, https: HttpRule) => {
    const hasTls = tls.some(
      ({ hosts }) => !hosts?.length || hosts.some((host) => hostnameCovers(hostnameOf(host), hostname)),
    );
    const redirects = options.forceSslRedirect || (hasTls && (options.sslRedirect ?? settings.sslRedirect));
    const { httpsPort: port } = settings;
    const filters: Filter[] = [{ type: 'Redirect', status: 308, scheme: 'https', port }];
    entries.push({
      hostname,
      path,
      https,
      http: redirects ? { source, match: https.match, filters, backends: NONE } : https,
    });
  };

  for (const { host, http } of rules) {
    for (const { path = '/', pathType, backend } of http?.paths ?? []) {
      const { match, rewrite, problem } = toPathMatch(path || '/', pathType === 'Exact', options);
      if (problem) warn('InvalidPath', `A path is not served: ${problem}.`);
      else add(hostnameOf(host), path, toRule(match, backend, rewrite));
    }
  }
  const hostnames = new Set(rules.map(({ host }) => hostnameOf(host)));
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
    source,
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
  const servicePort = findPort(found, port, 'TCP');
  if (!servicePort) return `Service ${name} has no TCP port ${port}.`;
  const byAppProtocol: RuleOptions['backend'] = H2_PROTOCOLS.includes(servicePort.appProtocol ?? '')
    ? { protocol: 'h2' }
    : {};
  return { service: { namespace, name, port }, ...(options.backend ?? byAppProtocol) };
}

function toPathMatch(
  path: string,
  exact: boolean,
  { useRegex, rewriteTarget: value }: RuleOptions,
): { match: PathMatch; rewrite: readonly Filter[]; problem?: string } {
  // A path without regex syntax stays a map entry, which changes without a reload.
  const isRegex = !exact && (useRegex || value !== undefined) && /[\\^$*+?()[\]{}|]/.test(path);
  // As in ingress-nginx, a regular expression matches the beginning of the path and ignores case.
  const pattern = `(?i)(?:${path}).*`;
  const match: PathMatch = isRegex
    ? { type: 'Regex', value: pattern }
    : { type: exact ? 'Exact' : 'Prefix', value: path };
  const problem = (isRegex ? regexProblem(path) : undefined) ?? matchProblem({ path: match });
  if (value === undefined) return { match, rewrite: NONE, problem };
  return {
    match,
    rewrite: [{ type: 'Rewrite', path: { type: 'Regex', pattern: isRegex ? pattern : '.*', value } }],
    problem,
  };
}
