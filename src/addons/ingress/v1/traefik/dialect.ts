// The defaults and matching rules of Traefik 3, with the entry points "web" and "websecure" of its Helm chart.
import type { Ingress } from '../../../../kube/api/networking/v1.gen.ts';
import type { Filter, PathMatch } from '../../model/model.ts';
import { normalizePath } from '../../model/paths.ts';
import { quoteRegex, type RegexBudget } from '../../model/regex.ts';
import { restricts } from '../../model/restrictions.ts';
import type { Settings } from '../../model/settings.ts';
import type { References } from '../../model/source.ts';
import { matchProblem } from '../../model/validate.ts';
import type { Warning } from '../annotations/annotation-reader.ts';
import { HELD_BACK, heldBack } from '../annotations/held-back.ts';
import { isChallengePath } from '../classes/acme-path.ts';
import { type RuleOptions, readAnnotations } from '../classes/annotations.ts';
import { effectiveAnnotations, IGNORED, NGINX_PREFIX, TRAEFIK_PREFIX } from '../classes/class-annotations.ts';
import type { IngressDialect } from '../classes/dialect.ts';
import { hostnameOf, httpsRedirect, listedTlsHosts } from '../classes/own-dialect.ts';
import type { ServedClass } from '../classes/served-class.ts';
import { TraefikObjects } from '../classes/traefik-resources.ts';
import { ENTRY_POINTS, listOf, readEntryPoints } from './entry-points.ts';
import { MiddlewareChain } from './middlewares.ts';
import { readServiceOptions } from './service-options.ts';
import { HeldBack, Refusal } from './spec.ts';
import { findTlsOption, readTlsOption } from './tls-option.ts';

const ROUTER = `${TRAEFIK_PREFIX}router.`;
const MATCHERS = ['PathPrefix', 'Path', 'PathRegexp'];
const FORWARDED = ['prefix', 'uri', 'method', 'server', 'tls-client-cert', 'tls-client-cert-info'];
/** What Traefik does to a request before any Middleware sees it. */
const SANITIZE: readonly Filter[] = [
  { type: 'RequestHeaders', remove: [...FORWARDED.map((name) => `x-forwarded-${name}`), 'x-replaced-path'] },
  { type: 'MergeSlashes' },
];
const PASSTHROUGH = `${NGINX_PREFIX}ssl-passthrough`;
/** Traefik waits for a response without limit. */
const TIMEOUTS = { backend: 0 };

export function traefikDialect(
  ingress: Ingress,
  references: References,
  settings: Settings,
  served: ServedClass,
): IngressDialect {
  const { namespace = '' } = ingress.metadata;
  const { annotations, warnings } = effectiveAnnotations(ingress.metadata.annotations, served, {
    prefix: TRAEFIK_PREFIX,
    controller: 'Traefik',
    knows: (name) => name.startsWith('router.'),
  });
  const objects = served.traefik ?? new TraefikObjects([]);
  const refusals: Warning[] = [];
  let hostsBlockedBy: string | undefined;
  const orRefuse = <T>(subject: string, scope: 'paths' | 'hosts', work: () => T): T | undefined => {
    try {
      return work();
    } catch (error) {
      if (error instanceof HeldBack) return void refusals.push({ reason: HELD_BACK, message: error.message });
      if (!(error instanceof Refusal)) throw error;
      const closed = scope === 'hosts' ? 'Every path of its hosts' : 'The Ingress';
      const message = `${subject} cannot be applied: ${error.message}. ${closed} answers 503 until that is corrected.`;
      if (scope === 'hosts') hostsBlockedBy ??= message;
      return void refusals.push({ reason: 'InvalidAnnotation', message });
    }
  };
  /** Removes an annotation that `parse` accepts or refuses. The reader of annotations reports the others. */
  const take = <T>(name: string, parse: (text: string) => T | undefined): T | undefined => {
    const key = Object.keys(annotations).find((one) => one.toLowerCase() === ROUTER + name) ?? '';
    const text = annotations[key]?.trim();
    if (text === undefined) return undefined;
    const before = refusals.length;
    const value = orRefuse(`Annotation ${key}`, 'paths', () => parse(text));
    if (value !== undefined || refusals.length > before) delete annotations[key];
    return value;
  };
  const chain = new MiddlewareChain({
    namespace,
    objects,
    references,
    settings,
    heldBack: ({ metadata }) =>
      heldBack(ingress, `${ROUTER}middlewares`, references, {
        metadata,
        field: 'spec',
        title: `the {url} in Middleware ${metadata.namespace}/${metadata.name}`,
      }),
  });
  // A tenant's object must not take the place of one that the class names.
  const ofClass = ['middlewares', 'tls.options'].flatMap((name) => listOf(served.annotations?.[ROUTER + name] ?? ''));
  const authorOf = (reference: string) => (ofClass.includes(reference) ? '' : namespace);
  take('middlewares', (text) => listOf(text).map((reference) => chain.add(reference, authorOf(reference))));
  const entryPoints = take('entrypoints', (text) => readEntryPoints(text, served)) ?? ENTRY_POINTS;
  const hasTlsField = Object.keys(annotations).some((key) => key.startsWith(`${ROUTER}tls.`));
  const isTlsOnly =
    take('tls', (text) => (/^(true|false|)$/i.test(text) ? !/^false$/i.test(text) : undefined)) || hasTlsField;
  const { rules = [], defaultBackend } = ingress.spec;
  const tlsOptions = take('tls.options', (text) => text);
  const clientCertificate = orRefuse('The TLS options', 'hosts', () => {
    const found = findTlsOption(tlsOptions, namespace, objects, warnings, (reference) =>
      objects.find('TLSOption', reference, authorOf(reference), references),
    );
    const filter = found && entryPoints.includes('websecure') ? readTlsOption(found, references, warnings) : undefined;
    if (filter && (rules.length === 0 || rules.some(({ host }) => !host)))
      throw new Refusal('client certificates need a host in every rule');
    return filter;
  });
  if (take('tls.certresolver', (text) => text)) {
    const message = `Annotation ${ROUTER}tls.certresolver is not supported; use cert-manager and spec.tls. It is ignored.`;
    warnings.unshift({ reason: 'UnsupportedAnnotation', message });
  }
  if (defaultBackend && rules.length > 0)
    warnings.push({
      reason: IGNORED,
      message: 'Traefik uses spec.defaultBackend only in an Ingress without rules. It is ignored.',
    });
  const priority = take('priority', (text) => (/^-?\d{1,15}$/.test(text) ? Number(text) : undefined));
  const matcher = take('pathmatcher', (text) => MATCHERS.find((one) => one === text)) ?? 'PathPrefix';
  take('rulesyntax', (text) => (text === 'v3' || text === 'default' ? text : undefined));

  if (annotations[PASSTHROUGH])
    warnings.push({ reason: IGNORED, message: `Annotation ${PASSTHROUGH} has no effect in Traefik. It is ignored.` });
  delete annotations[PASSTHROUGH];

  // What is left is unknown, or another controller's restriction.
  const read = readAnnotations({ ...ingress, metadata: { ...ingress.metadata, annotations } }, references);
  if (restricts(read.filters.filter((one) => !admitsEveryone(one)))) {
    const message = 'The restrictions in the annotations for ingress-nginx apply, although Traefik ignores them.';
    warnings.unshift({ reason: 'ForeignRestriction', message });
  }
  const filters = [...(clientCertificate ? [clientCertificate] : []), ...SANITIZE, ...read.filters, ...chain.filters];
  const hostnames = [...new Set(rules.flatMap(({ host }) => hostnameOf(host) ?? []))];
  const options: RuleOptions = {
    ...read,
    filters,
    features: clientCertificate ? { hostnames, clientCertificate, filters } : read.features,
    hostsBlockedBy: hostsBlockedBy ?? read.hostsBlockedBy,
    timeouts: TIMEOUTS,
    blockedBy: refusals[0]?.message ?? read.blockedBy,
    warnings: [...refusals, ...read.warnings, ...chain.warnings, ...warnings],
  };
  const hasHttps = entryPoints.includes('websecure');
  const hasHttp = entryPoints.includes('web') && !isTlsOnly;
  // The setting stands in for a redirection on Traefik's entry point.
  const when =
    read.forceSslRedirect || (settings.sslRedirect && !hasHttp)
      ? 'always'
      : settings.sslRedirect && hasHttps && 'ingress-has-tls';
  const isGuarded = options.blockedBy !== undefined || restricts(options.filters);
  return {
    options,
    usesRegex: false,
    tlsHosts: listedTlsHosts(ingress),
    redirect: when ? { when, filters: [httpsRedirect(settings)] } : undefined,
    httpsFilters: chain.httpsFilters.length > 0 ? chain.httpsFilters : undefined,
    only: !hasHttp ? (when ? undefined : 'https') : hasHttps ? undefined : 'http',
    readPath(path, pathType, hostname, budget) {
      const kind =
        pathType === 'Exact' ? 'Path' : pathType === 'Prefix' || isChallengePath(path) ? 'PathPrefix' : matcher;
      // Traefik orders routers by the length of their rule, so Path("/a") comes after PathPrefix("/").
      const byLength = kind === 'Path' && isGuarded ? undefined : path.length + kind.length - 'PathPrefix'.length;
      return {
        ...matchOf(path, kind, budget),
        rewrite: [],
        precedence: priority ? priority - emptyRuleLength(hostname) : byLength,
        guardAs: kind === 'Path' ? 'Exact' : /^[\w\-.~/]*$/.test(path) ? 'Prefix' : 'ImplementationSpecific',
      };
    },
    defaultBackendHosts: (ofRules) => (ofRules.size > 0 ? [] : [undefined]),
    ruleOptions({ service: backend }, _, warn) {
      const service = backend && references.service(namespace, backend.name);
      const own = backend && service && readServiceOptions(service, backend, warn);
      return typeof own === 'string' ? own : { ...options, ...own };
    },
  };
}

/** A router's priority is its entry's precedence plus this. */
export const emptyRuleLength = (hostname: string | undefined): number =>
  `${hostname ? `Host("${hostname}") && ` : ''}PathPrefix("")`.length;

function matchOf(path: string, kind: string, budget: RegexBudget): { match: PathMatch; problem?: string } {
  const regex = (value: string) => {
    const match = { type: 'Regex', value } as const;
    return { match, problem: budget.problem(value) };
  };
  if (kind === 'PathRegexp') {
    const problem = budget.problem(path);
    return problem ? { match: { type: 'Regex', value: path }, problem } : regex(`.*(?:${path}).*`);
  }
  const isPlain = kind === 'Path' || path === '/' || isChallengePath(path);
  if (!isPlain && normalizePath(path).endsWith('/')) return regex(`${quoteRegex(normalizePath(path))}.*`);
  const match: PathMatch = {
    type: kind === 'Path' ? 'Exact' : 'Prefix',
    value: path,
    ...(!isPlain && { partial: true }),
  };
  return { match, problem: matchProblem({ path: match }) };
}

/** cert-manager puts such a list on every solver's Ingress. */
const admitsEveryone = (filter: Filter) =>
  filter.type === 'AllowSources' && ['0.0.0.0/0', '::/0'].every((all) => filter.cidrs.includes(all));
