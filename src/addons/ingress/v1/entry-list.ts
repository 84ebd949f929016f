// The rules of one Ingress, in their forms for HTTP and HTTPS.
import type { HTTPIngressPath, IngressBackend } from '../../../kube/api/networking/v1.gen.ts';
import type { Filter, Hostname, HttpRule, ObjectRef, PathMatch } from '../model/model.ts';
import { RegexBudget } from '../model/regex.ts';
import { enclosingPath, ROOT, restricts } from '../model/restrictions.ts';
import type { References } from '../model/source.ts';
import { actionProblem } from '../model/validate.ts';
import { hasLogin, isChallengePath, withoutLogin } from './classes/acme-path.ts';
import type { RuleOptions } from './classes/annotations.ts';
import type { Dialect } from './classes/class.ts';
import type { IngressDialect, ReadPath, Warn } from './classes/dialect.ts';
import { type Guard, literalGuard, regexGuard } from './classes/path-matches.ts';
import { toBackend } from './to-backend.ts';

/** One path or default backend of an Ingress. */
export interface IngressEntry {
  readonly hostname?: Hostname;
  /** The path as written; absent for the default backend. */
  readonly path?: string;
  /**
   * - `guard`: more requests that a restricted path claims.
   * - `regex-guard`: the same, only on a host whose paths are regular expressions.
   * - `closes-host`: answers 503 for the whole host.
   * - `unmatched`: gets the requests that no other rule of the host wants.
   */
  readonly role?: 'guard' | 'regex-guard' | 'closes-host' | 'unmatched';
  /** Applies only if the host's paths are, or are not, regular expressions as in ingress-nginx. */
  readonly when?: 'regex-host' | 'plain-host';
  /** Replaces the order by length; higher comes first. */
  readonly precedence?: number;
  /** The only listener that serves it. */
  readonly only?: 'http' | 'https';
  /** Replaces `http` if another Ingress gives the host TLS. */
  readonly httpWithTls?: HttpRule;
  readonly http: HttpRule;
  readonly https: HttpRule;
}

interface Input {
  readonly source: ObjectRef;
  readonly like: Dialect;
  readonly dialect: IngressDialect;
  /** The dialect's, with the restrictions of the class. */
  readonly options: RuleOptions;
  readonly references: References;
  readonly warn: Warn;
}

type Placement = Pick<IngressEntry, 'role' | 'when' | 'precedence'> & { readonly keepsScheme?: boolean };

const NONE: readonly never[] = [];
const unavailable = (reason: string): Filter[] => [{ type: 'Respond', status: 503, reason }];

const answering = (source: ObjectRef, path: PathMatch, filters: readonly Filter[]): HttpRule => ({
  source,
  match: { path },
  filters,
  backends: NONE,
});

export const isRestricted = ({ blockedBy, filters }: RuleOptions): boolean =>
  blockedBy !== undefined || restricts(filters);

export function closedHosts(
  source: ObjectRef,
  hostnames: Iterable<Hostname | undefined>,
  reason: string,
): IngressEntry[] {
  const rule = answering(source, ROOT, unavailable(reason));
  return Array.from(hostnames, (hostname) => ({ hostname, role: 'closes-host', http: rule, https: rule }));
}

export class EntryList {
  readonly entries: IngressEntry[] = [];
  readonly #input: Input;
  readonly #budget = new RegexBudget();

  constructor(input: Input) {
    this.#input = input;
  }

  addPath(hostname: Hostname | undefined, { path: written, pathType, backend }: HTTPIngressPath): void {
    const { source, like, dialect, options, warn } = this.#input;
    const path = written || '/';
    const read = dialect.readPath(path, pathType, hostname, this.#budget);
    const { match, rewrite, problem, isPublic, when, precedence } = read;
    const isGuarded = isRestricted(options);
    if (problem) {
      const effect = isGuarded ? 'It is restricted, so all that it may match answers 503' : 'It is not served';
      const message = warn('InvalidPath', `A path is invalid: ${problem}. ${effect}.`);
      if (isGuarded)
        this.#add(hostname, path, this.#closed(enclosingPath(path), message), { role: 'guard', precedence });
      return;
    }
    const addPublic = (one: PathMatch, last: readonly Filter[]) =>
      this.#add(hostname, path, withoutLogin(this.#rule(one, backend, last)), { keepsScheme: true });
    // A certificate authority has no password. Only the token's own URL is opened, without a rewrite.
    const missesSolver = like === 'skiff' && (hasLogin(options.filters) || rewrite.length > 0);
    if (isChallengePath(path) && (isPublic || missesSolver)) {
      addPublic({ type: 'Exact', value: path }, NONE);
      if (match.type === 'Exact' || isPublic) return;
    } else if (isPublic) {
      addPublic(match, rewrite);
      return;
    }
    this.#add(hostname, path, this.#rule(match, backend, rewrite), { when, precedence });
    for (const { match: other, answer, ...placement } of read.variants ?? NONE) {
      if (answer) this.#add(hostname, path, answering(source, other, answer), { ...placement, role: 'guard' });
      else this.#add(hostname, path, this.#rule(other, backend, rewrite), placement);
    }
    if (isGuarded && (path !== '/' || pathType === 'Exact'))
      this.#addGuards(hostname, path, backend, { guardAs: pathType, ...read });
  }

  /** Adds what the Ingress has besides paths. */
  addHostRules(hostnames: ReadonlySet<Hostname | undefined>, defaultBackend: IngressBackend | undefined): void {
    const { source, like, dialect, options } = this.#input;
    if (options.hostsBlockedBy) this.entries.push(...closedHosts(source, hostnames, options.hostsBlockedBy));
    if (options.appRoot) {
      const filters = [options.appRoot];
      for (const hostname of hostnames)
        this.#add(hostname, '/', answering(source, { type: 'Exact', value: '/' }, filters), {
          keepsScheme: like === 'nginx',
        });
    }
    if (defaultBackend) {
      for (const hostname of dialect.defaultBackendHosts(hostnames))
        this.#add(hostname, undefined, this.#rule(ROOT, defaultBackend, NONE));
    }
    for (const { hostname, filters, keepsScheme } of dialect.unmatched ?? NONE)
      this.#add(hostname, undefined, answering(source, ROOT, filters), { role: 'unmatched', keepsScheme });
  }

  /** Claims the other spellings of a restricted path. */
  #addGuards(
    hostname: Hostname | undefined,
    path: string,
    backend: IngressBackend,
    { match, rewrite, precedence, guardAs }: ReadPath & { readonly guardAs: string },
  ): void {
    const { like, options, warn } = this.#input;
    const add = (guard: Guard | undefined, role: IngressEntry['role']) => {
      if (!guard || guard.match.value === match.value) return;
      const reason = `Other spellings of the restricted path ${path} cannot be matched, so all that begins like it answers 503.`;
      if (guard.isApproximate && role === 'guard') warn('InvalidPath', reason);
      const rule = guard.isApproximate ? this.#closed(guard.match, reason) : this.#rule(guard.match, backend, rewrite);
      this.#add(hostname, path, rule, { role, precedence });
    };
    if (match.type !== 'Regex') add(literalGuard(path, guardAs, this.#budget), 'guard');
    // An annotation that blocks may be for a controller that reads the path as an expression or a glob.
    const mayBePattern = options.blockedBy !== undefined && /[\\^$*+?()[\]{}|~]/.test(path);
    if (mayBePattern || like !== 'traefik') add(regexGuard(path, this.#budget), mayBePattern ? 'guard' : 'regex-guard');
  }

  #closed(path: PathMatch, reason: string): HttpRule {
    return answering(this.#input.source, path, unavailable(reason));
  }

  #rule(path: PathMatch, backend: IngressBackend, last: readonly Filter[]): HttpRule {
    const { source, dialect, options, references, warn } = this.#input;
    if (options.blockedBy) return this.#closed(path, options.blockedBy);
    const filters = last.length > 0 ? [...options.filters, ...last] : options.filters;
    const forService = dialect.ruleOptions?.(backend, path, warn) ?? options;
    const target =
      typeof forService === 'string' ? forService : toBackend(backend, source, forService, references, warn);
    const { timeouts, affinity } = typeof forService === 'string' ? options : forService;
    const rule =
      typeof target === 'string'
        ? answering(source, path, [...filters, ...unavailable(warn('InvalidBackend', target))])
        : {
            source,
            match: { path },
            filters: filters.length > 0 ? filters : undefined,
            backends: [target],
            timeouts,
            affinity,
          };
    const problem = actionProblem(rule);
    return problem ? this.#closed(path, warn('InvalidRule', `${problem}.`)) : rule;
  }

  #add(
    hostname: Hostname | undefined,
    path: string | undefined,
    rule: HttpRule,
    { role, when, precedence, keepsScheme }: Placement = {},
  ): void {
    const { source, dialect } = this.#input;
    const hasTls = [undefined, hostname, hostname?.replace(/^[^.]*/, '?')].some((one) => dialect.tlsHosts.has(one));
    const policy = keepsScheme ? undefined : dialect.redirect;
    const redirect = policy && { source, match: rule.match, filters: policy.filters, backends: NONE };
    const redirects = policy?.when === 'always' || hasTls;
    const http = redirect && redirects ? redirect : rule;
    const httpWithTls = http === rule && policy?.when === 'host-has-tls' ? redirect : undefined;
    // A redirect of the whole host comes before any path's filters.
    const first = keepsScheme && role !== 'guard' && rule.backends.length === 0 ? undefined : dialect.httpsFilters;
    const https = first ? { ...rule, filters: [...first, ...(rule.filters ?? NONE)] } : rule;
    this.entries.push({ hostname, path, role, https, http, httpWithTls, when, precedence, only: dialect.only });
  }
}
