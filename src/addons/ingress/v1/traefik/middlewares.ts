import { hash } from 'node:crypto';
import * as v from 'valibot';
import { fieldOf } from '../../../../kube/schema/json/fields.ts';
import type { Replacement } from '../../model/compat-filters.ts';
import { secretText } from '../../model/key-pair.ts';
import type { Filter, PasswordEntry } from '../../model/model.ts';
import { matchesRegex, quoteRegex, RegexBudget } from '../../model/regex.ts';
import type { Settings } from '../../model/settings.ts';
import type { References } from '../../model/source.ts';
import { filterProblem } from '../../model/validate.ts';
import type { Warning } from '../annotations/annotation-reader.ts';
import { parseHtpasswd } from '../classes/annotations.ts';
import type { TraefikObject, TraefikObjects } from '../classes/traefik-resources.ts';
import { headerFilters } from './headers.ts';
import { inFlightLimit, rateLimit } from './limits.ts';
import { firstMatchReplacement, groupsOf, matchesOnce } from './replacement.ts';
import {
  count,
  flag,
  list,
  object,
  type Read,
  Refusal,
  readSpec,
  refuse,
  required,
  setFields,
  skipped,
  text,
  texts,
} from './spec.ts';
import { differenceAfterErrors, errorPages, forwardAuth } from './subrequests.ts';

/** Per Ingress, with those of chains. */
const MAX_MIDDLEWARES = 32;
/** Without these, a backend is slower or less protected from load, but gets requests from the same clients. */
const OPTIONAL_KINDS = ['circuitBreaker', 'contentType'];
/** An unknown field of these may restrict access. */
const GUARD_KINDS = ['basicAuth', 'forwardAuth', 'ipAllowList', 'ipWhiteList'];

export interface MiddlewareContext {
  /** The Ingress's. */
  readonly namespace: string;
  readonly objects: TraefikObjects;
  readonly references: References;
  readonly settings: Settings;
  /** Why the Ingress must not be served yet with a Middleware that earlier releases refused. */
  heldBack(middleware: TraefikObject): string | undefined;
}

/** Translates the Middlewares of one Ingress, in order. Throws Refusal. */
export class MiddlewareChain {
  readonly filters: Filter[] = [];
  readonly httpsFilters: Filter[] = [];
  readonly warnings: Warning[] = [];
  readonly #context: MiddlewareContext;
  readonly #budget = new RegexBudget();
  #count = 0;

  constructor(context: MiddlewareContext) {
    this.#context = context;
  }

  add(reference: string, from = this.#context.namespace): void {
    if (++this.#count > MAX_MIDDLEWARES)
      throw new Refusal(`there are more than ${MAX_MIDDLEWARES} Middlewares, or a chain contains itself`);
    const found = this.#context.objects.find('Middleware', reference, from, this.#context.references);
    if (typeof found === 'string') throw new Refusal(found);
    const { namespace = '', name } = found.metadata;
    const title = `Middleware ${namespace}/${name}`;
    const warn = (what: string) =>
      void this.warnings.push({ reason: 'UnsupportedMiddleware', message: `${title}: ${what}.` });
    let members: string[];
    try {
      members = this.#read(found, warn);
    } catch (error) {
      throw error instanceof Refusal ? new Refusal(`${title}: ${error.message}`) : error;
    }
    for (const member of members) this.add(member, namespace);
  }

  /** Returns the members of a chain. */
  #read(middleware: TraefikObject, warn: (what: string) => void): string[] {
    const { namespace = '' } = middleware.metadata;
    const [[kind, given] = [], [second] = []] = Object.entries(readSpec(setFields, middleware.spec, 'spec'));
    if (!kind || second) throw new Refusal('spec must have exactly one field');
    const options = readSpec(setFields, given, `spec.${kind}`);
    const unknown: string[] = [];
    const read: Read = (entries) => readSpec(v.object(entries), options, `spec.${kind}`, unknown);
    if (kind === 'chain') {
      const { middlewares } = read({ middlewares: list(object({ name: required, namespace: text })) });
      if (unknown[0]) throw new Refusal(`${unknown[0]} is not supported`);
      return middlewares.map(({ name, namespace: from = namespace }) =>
        name.includes('@') ? name : `${from}/${name}@kubernetescrd`,
      );
    }
    const filters = this.#filtersOf(kind, read, middleware, warn);
    if (!filters && !OPTIONAL_KINDS.includes(kind)) refuse(kind, 'is not supported');
    for (const field of filters ? unknown.slice(0, 10) : [`spec.${kind}`]) {
      if (GUARD_KINDS.includes(kind)) throw new Refusal(`${field} is not supported`);
      warn(`${field} is not supported, and is ignored`);
    }
    for (const filter of filters ?? []) {
      const problem = ('pattern' in filter && this.#budget.problem(filter.pattern)) || filterProblem(filter);
      if (problem) throw new Refusal(problem);
      const difference = differenceAfterErrors(filter, this.filters);
      if (difference) warn(difference);
      this.filters.push(filter);
    }
    return [];
  }

  #mayBeEmpty(): boolean {
    return this.filters.findLast((filter) => filter.type === 'ReplacePath')?.mayEmpty ?? false;
  }

  #filtersOf(kind: string, read: Read, middleware: TraefikObject, warn: (what: string) => void): Filter[] | undefined {
    const { namespace = '' } = middleware.metadata;
    const checked = (regex: string) => {
      const problem = this.#budget.problem(regex);
      return problem ? refuse(`${kind}.regex`, `is invalid: ${problem}`) : regex;
    };
    const regexFields = { regex: required, replacement: text };
    const replacement = (spec: { regex: string; replacement?: string }) => {
      const regex = checked(spec.regex.trim());
      if (!matchesOnce(regex)) warn('only the first match of its regex is replaced; begin the regex with ^');
      return firstMatchReplacement(regex, spec.replacement?.trim() ?? '');
    };
    switch (kind) {
      case 'addPrefix': {
        const prefix = plain(read({ prefix: required }).prefix);
        return [
          {
            type: 'ReplacePath',
            pattern: '(.*)',
            value: `${prefix}$1`,
            ifEmpty: this.#mayBeEmpty() ? prefix : undefined,
          },
        ];
      }
      case 'replacePath':
        return replacePath({ pattern: '.*', value: plain(read({ path: required }).path) });
      case 'replacePathRegex': {
        const found = replacement(read(regexFields));
        if (this.#mayBeEmpty() && ['', '/'].some((path) => matchesRegex(found.pattern, path)))
          warn('where an earlier Middleware strips the whole path, its regex gets "/", not an empty path');
        return replacePath(found);
      }
      case 'stripPrefix': {
        const { prefixes, forceSlash } = read({ prefixes: texts, forceSlash: flag });
        return stripPrefix(prefixes.map(quoteRegex), forceSlash);
      }
      case 'stripPrefixRegex':
        return stripPrefix(read({ regex: texts }).regex.map(checked), false);
      case 'redirectRegex': {
        const spec = read({ ...regexFields, permanent: flag });
        return [{ type: 'RedirectRegex', ...replacement(spec), ...redirectCodes(spec) }];
      }
      case 'redirectScheme':
        return [redirectScheme(read, this.#context.settings)];
      case 'ipAllowList':
      case 'ipWhiteList':
        return [allowList(kind, read)];
      case 'basicAuth':
        return basicAuth(read, namespace, this.#context.references);
      case 'forwardAuth':
        return [forwardAuth(read, namespace, this.#context.references, warn)];
      case 'errors':
        return [errorPages(read, namespace, this.#context.references, () => this.#context.heldBack(middleware))];
      case 'rateLimit':
        return rateLimit(read);
      case 'inFlightReq':
        return inFlightLimit(read, fieldOf(middleware.spec, kind));
      case 'headers': {
        const { filters, httpsFilters } = headerFilters(read, namespace !== this.#context.namespace, warn);
        this.httpsFilters.push(...httpsFilters);
        return filters;
      }
      case 'buffering': {
        // Bodies are streamed, so none is kept in memory.
        const inMemory = { memRequestBodyBytes: skipped, memResponseBodyBytes: skipped };
        const bytes = read({ ...inMemory, maxRequestBodyBytes: count }).maxRequestBodyBytes;
        if (!bytes) return [];
        // The proxy counts a body once, so the smaller limit takes the place of the earlier one.
        const index = this.filters.findIndex(({ type }) => type === 'BodyLimit');
        const earlier = this.filters[index];
        if (earlier?.type !== 'BodyLimit') return [{ type: 'BodyLimit', bytes }];
        this.filters[index] = { type: 'BodyLimit', bytes: Math.min(bytes, earlier.bytes) };
        return [];
      }
      case 'compress': {
        if (read({ encodings: texts }).encodings.some((encoding) => encoding !== 'gzip'))
          warn('only the encoding gzip is used');
        return this.filters.some(({ type }) => type === 'Compress') ? [] : [{ type: 'Compress' }];
      }
      case 'retry':
        // Skiff retries failed connections and idempotent requests anyway, on another endpoint and without a pause.
        read({});
        return [];
      default:
        return undefined;
    }
  }
}

/** Text for a replacement, in which "$" is special. */
const plain = (text: string) => text.replaceAll('$', '%24');

const replacePath = (replacement: Replacement): Filter[] => [
  { type: 'ReplacePath', ...replacement, header: { name: 'x-replaced-path' } },
];

function stripPrefix(patterns: readonly string[], forceSlash: boolean): Filter[] {
  const any = patterns.map((pattern) => `(?:${pattern})`).join('|');
  const rest = groupsOf(any).length + 2;
  if (patterns.length === 0 || rest > 9) throw new Refusal('it needs at least one prefix, and at most 7 groups');
  const header = { name: 'x-forwarded-prefix', value: '$1' };
  return [{ type: 'ReplacePath', pattern: `(${any})(.*)`, value: `$${rest}`, header, mayEmpty: !forceSlash }];
}

const redirectCodes = (spec: { permanent: boolean }) =>
  spec.permanent ? { status: 301, otherStatus: 308 } : { status: 302, otherStatus: 307 };

function redirectScheme(read: Read, { httpPort, httpsPort }: Settings): Filter {
  const { scheme, ...spec } = read({ scheme: required, port: text, permanent: flag });
  if (scheme !== 'http' && scheme !== 'https') refuse('redirectScheme.scheme', 'must be http or https');
  const [usual, own = usual] = scheme === 'http' ? [80, httpPort] : [443, httpsPort];
  const port = spec.port ?? String(own);
  if (!/^\d{1,5}$/.test(port)) refuse('redirectScheme.port', 'must be a number');
  const other = scheme === 'http' ? 'https' : 'http';
  return {
    type: 'RedirectRegex',
    pattern: String.raw`${other}://([^/]*?)(?::\d+)?(/.*)`,
    value: `${scheme}://$1${Number(port) === usual ? '' : `:${port}`}$2`,
    ...redirectCodes(spec),
  };
}

function allowList(kind: string, read: Read): Filter {
  const cidrs = read({ sourceRange: texts }).sourceRange.map((cidr) => cidr.trim());
  return cidrs.length > 0 ? { type: 'AllowSources', cidrs } : refuse(`${kind}.sourceRange`, 'is empty');
}

function basicAuth(read: Read, namespace: string, references: References): Filter[] {
  const { secret: name, ...spec } = read({ secret: required, realm: text, removeHeader: flag });
  const secret = references.secret(namespace, name) ?? refuse('basicAuth.secret', `names a Secret that does not exist`);
  const keys = Object.keys(secret.data ?? {});
  const key = keys.length === 1 ? keys[0] : 'users';
  const password = secretText(secret, 'password');
  const users: PasswordEntry[] =
    secret.type === 'kubernetes.io/basic-auth' && password
      ? [{ name: secretText(secret, 'username'), hash: `{SHA}${hash('sha1', password, 'base64')}` }]
      : parseHtpasswd(secretText(secret, key ?? ''));
  if (users.length === 0) refuse('basicAuth.secret', 'must name a Secret with one key, which holds htpasswd lines');
  const filter: Filter = { type: 'BasicAuth', realm: spec.realm ?? 'traefik', users };
  return spec.removeHeader ? [filter, { type: 'RequestHeaders', remove: ['authorization'] }] : [filter];
}
