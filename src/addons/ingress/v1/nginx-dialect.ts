// The defaults and matching rules of ingress-nginx.
import type { Ingress } from '../../../api/networking/v1.gen.ts';
import type { Filter, PathMatch } from '../model/model.ts';
import { prefixRegex, type RegexBudget } from '../model/regex.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { filterProblem, matchProblem } from '../model/validate.ts';
import { CHALLENGE_PREFIX } from './acme.ts';
import type { Warning } from './annotation-reader.ts';
import { type RuleOptions, readAnnotations } from './annotations.ts';
import { effectiveAnnotations, NGINX_PREFIX } from './class-annotations.ts';
import type { IngressDialect, ReadPath } from './dialect.ts';
import { hostnameOf, httpsRedirect } from './own-dialect.ts';
import type { ServedClass } from './served-class.ts';

/** On the IngressClass: the value of Strict-Transport-Security, or "off". */
const HSTS_ANNOTATION = 'skiff.dev/hsts';
const DEFAULT_HSTS = 'max-age=31536000; includeSubDomains';
const DEFAULT_BODY_LIMIT: Filter = { type: 'ContentLengthLimit', bytes: 1 << 20 };
const PROXY_HEADERS: readonly Filter[] = [
  { type: 'CopyHeader', from: 'x-forwarded-proto', to: 'x-forwarded-scheme' },
  { type: 'CopyHeader', from: 'x-forwarded-proto', to: 'x-scheme' },
  { type: 'RequestId' },
];
const WITHOUT_CREDENTIALS: Filter = { type: 'RequestHeaders', remove: ['authorization'] };

export function nginxDialect(
  ingress: Ingress,
  references: References,
  settings: Settings,
  served: ServedClass,
): IngressDialect {
  const { rules = [], tls = [] } = ingress.spec;
  const { annotations, warnings } = effectiveAnnotations(ingress.metadata.annotations, served, {
    prefix: NGINX_PREFIX,
    controller: 'ingress-nginx',
  });
  const take = (name: string) => {
    const value = annotations[NGINX_PREFIX + name]?.trim();
    delete annotations[NGINX_PREFIX + name];
    return value;
  };
  const target = annotations[`${NGINX_PREFIX}rewrite-target`] ?? '';
  if (!target) take('x-forwarded-prefix');
  const keepsSlash = /^(true|t|1)$/i.test(take('preserve-trailing-slash') ?? '');
  const read = readAnnotations({ ...ingress, metadata: { ...ingress.metadata, annotations } }, references);
  const hasBodySize = /^\s*\d+[kmg]?\s*$/i.test(annotations[`${NGINX_PREFIX}proxy-body-size`] ?? '');
  const httpsFilters = hsts(served, warnings);
  // nginx answers CORS preflights and redirects before it checks access or the scheme.
  const isEarly = ({ type }: Filter) => type === 'Cors' || type === 'RedirectToUrl';
  const early = read.filters.filter(isEarly);
  const isFirst = ({ type }: Filter) => type === 'ClientCertificate';
  const filters = [
    ...read.filters.filter(isFirst),
    ...(hasBodySize ? [] : [DEFAULT_BODY_LIMIT]),
    ...early,
    ...PROXY_HEADERS,
    ...read.filters.filter((filter) => !isEarly(filter) && !isFirst(filter)),
    ...(read.filters.some(({ type }) => type === 'BasicAuth') ? [WITHOUT_CREDENTIALS] : []),
  ];
  const options = { ...read, filters, warnings: [...read.warnings, ...warnings] };
  const paths = rules.flatMap(({ http }) => http?.paths.map(({ path }) => path || '/') ?? []);
  const written = new Set(paths);
  const usesRegex = options.useRegex || paths.some((path) => (options.rewriteTarget ?? path) !== path);
  const when = options.forceSslRedirect ? 'always' : (options.sslRedirect ?? true) && 'host-has-tls';
  const redirect = [...early, ...(keepsSlash ? [] : [slashlessRedirect(settings)]), httpsRedirect(settings)];
  return {
    options,
    usesRegex,
    // Any tls entry gives every named host of the Ingress a certificate, if only the default one.
    tlsHosts: new Set(tls.length > 0 ? rules.flatMap(({ host }) => hostnameOf(host) ?? []) : []),
    redirect: when && settings.httpsPort ? { when, filters: redirect } : undefined,
    httpsFilters,
    readPath: (path, pathType, _, budget) => ({
      ...readPath(path, pathType === 'Exact', options, written, budget),
      guardAs: pathType === 'Exact' ? 'Exact' : 'Prefix',
      isPublic: path.startsWith(CHALLENGE_PREFIX),
    }),
    defaultBackendHosts: (ofRules) => (ofRules.size > 0 ? ofRules : [undefined]),
  };
}

function hsts({ annotations }: ServedClass, warnings: Warning[]): Filter[] | undefined {
  const header = (value: string): Filter => ({
    type: 'ResponseHeaders',
    set: [{ name: 'strict-transport-security', value }],
  });
  const value = annotations?.[HSTS_ANNOTATION] ?? DEFAULT_HSTS;
  if (value === 'off') return undefined;
  if (/^max-age=\d/.test(value) && !filterProblem(header(value))) return [header(value)];
  const message = `The IngressClass's annotation ${HSTS_ANNOTATION} must be "off" or begin with "max-age=". The default applies.`;
  warnings.push({ reason: 'InvalidAnnotation', message });
  return [header(DEFAULT_HSTS)];
}

/** ingress-nginx drops a slash at the end of the URL when it redirects to HTTPS. */
const slashlessRedirect = ({ httpsPort }: Settings): Filter => ({
  type: 'RedirectRegex',
  status: 308,
  pattern: String.raw`http://([^/]*?)(?::\d+)?(/.+)/`,
  value: `https://$1${httpsPort === 443 ? '' : `:${httpsPort}`}$2`,
});

/** ImplementationSpecific is Prefix. On a host with use-regex or a rewrite, every path is an expression, even Exact. */
function readPath(
  path: string,
  isExact: boolean,
  { useRegex, rewriteTarget = path }: RuleOptions,
  written: ReadonlySet<string>,
  budget: RegexBudget,
): ReadPath {
  const pattern = prefixRegex(path);
  const rewrite: Filter[] =
    rewriteTarget === path ? [] : [{ type: 'Rewrite', path: { type: 'Regex', pattern, value: rewriteTarget } }];
  const plain: PathMatch = { type: isExact ? 'Exact' : 'Prefix', value: path };
  // "/" needs no expression, and so no reload.
  const match: PathMatch = path === '/' ? { type: 'Prefix', value: path } : { type: 'Regex', value: pattern };
  const asRegex = { match, when: 'regex-host', precedence: path.length } as const;
  const regexProblem = budget.problem(path) ?? matchProblem({ path: match });
  if (useRegex || rewrite.length > 0) return { ...asRegex, rewrite, problem: regexProblem };
  const problem = matchProblem({ path: plain });
  if (regexProblem || (path === '/' && !isExact)) return { match: plain, rewrite, problem };
  const bare = path.replace(/\/$/, '');
  // nginx redirects /app to a location /app/.
  const addSlash = {
    match: { type: 'Exact', value: bare },
    when: 'plain-host',
    precedence: bare.length + 0.5,
    keepsScheme: true,
    answer: [{ type: 'Redirect', status: 301, path: { type: 'Full', value: path } }],
  } as const;
  const variants = bare === '' || written.has(bare) ? [asRegex] : [asRegex, addSlash];
  return { match: plain, when: 'plain-host', rewrite, problem, variants };
}
