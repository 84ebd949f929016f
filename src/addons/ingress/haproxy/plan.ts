import type { Steps } from '../../../lib/async/steps.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { specificity } from '../model/hostnames.ts';
import { type HttpRule, type KeyPair, type ObjectRef, type Problem, refKey, type StreamRoute } from '../model/model.ts';
import { normalizePath, prefixOf } from '../model/paths.ts';
import { ROOT, restricts } from '../model/restrictions.ts';
import { type Host, hostsOf, type Socket, tlsOf } from '../model/sockets.ts';
import { matchProblem } from '../model/validate.ts';
import { LOG_TRIGGER } from './access-log.ts';
import { ALT_NAMES_FILTER } from './alt-names.ts';
import { type CertificatePlan, planCertificates } from './certificates.ts';
import { clientTrustOf, trustOptions } from './client-certificates.ts';
import { digest } from './escape.ts';
import { conditionLines, crtListOf, type FrontendOptions, renderFrontends, TERMINATE } from './frontends.ts';
import { addPem } from './profile.ts';
import { type BackendPlan, httpTarget, type SubrequestTarget, streamTarget, type Target } from './targets.ts';

/**
 * What HAProxy should do, without backend names and endpoints. A request goes through three lookups: its host gives a
 * virtual host (`hosts`, else `wildcards`), virtual host and path give "RANK|TARGET" (`paths`), and target and a random
 * number give a backend (`targets`). RANK counts the conditional rules that come first; those are lines of `frontends`.
 */
export interface Plan {
  /** A change to this text needs a reload. */
  readonly frontends: string;
  readonly files: readonly (readonly [string, string])[];
  readonly hosts: ReadonlyMap<string, string>;
  /** The map's text. The first match wins, so it is only replaced as a whole. */
  readonly wildcards: string;
  readonly paths: ReadonlyMap<string, string>;
  readonly targets: ReadonlyMap<string, BackendPlan>;
  /** By name. `SubrequestRouter` adds them to the maps. */
  readonly subrequests: ReadonlyMap<string, SubrequestTarget>;
  /** By file name. */
  readonly certificates: ReadonlyMap<string, CertificatePlan>;
  /** The ids of everything that is made from tenants' input and that HAProxy could refuse. */
  readonly fragments: ReadonlySet<string>;
  readonly problems: readonly Problem[];
}

export interface PlanOptions extends FrontendOptions {
  /** Served where no certificate matches. */
  readonly fallbackPem: string;
  /** Fragments to leave out. */
  readonly rejected: ReadonlySet<string>;
}

interface CompiledRule {
  readonly target: Target;
  readonly matchProblem?: string;
  /** The end of its key in the paths map; absent for a conditional rule. */
  readonly pathKey?: string;
  /** Set for a conditional rule. */
  readonly matchId?: string;
}

const RULES_PER_STEP = 32;

const compiledRules = new WeakMap<HttpRule, CompiledRule>();
const keyPairIds = new WeakMap<KeyPair, string>();
const targetFragments = new WeakMap<Target, string>();

const profilesOf = ({ entries, subrequests = [] }: Target) => [
  ...new Set([...entries.map(([, { profile }]) => profile), ...subrequests.map(({ backend }) => backend.profile)]),
];

/** One fragment for all profiles, because none of them is in the configuration without the others. */
const fragmentOf = (target: Target): string =>
  profilesOf(target)
    .map(({ id }) => id)
    .join();

/** The map finds the longest prefix, so a rule that an earlier one covers must stay out of it. */
function isShadowed(pathKey: string, earlier: ReadonlySet<string>, partialLengths: ReadonlySet<number>): boolean {
  for (const length of partialLengths) if (earlier.has(pathKey.slice(0, length))) return true;
  for (let end = pathKey.indexOf('/'); end >= 0; end = pathKey.indexOf('/', end + 1)) {
    if (earlier.has(pathKey.slice(0, end + 1))) return true;
  }
  return earlier.has(pathKey);
}

function compileRule(rule: HttpRule): CompiledRule {
  const { path, method, headers, query } = rule.match;
  const compiled = { target: httpTarget(rule), matchProblem: matchProblem(rule.match) };
  if (path.type === 'Regex' || method !== undefined || headers?.length || query?.length) {
    return { ...compiled, matchId: `m${digest(JSON.stringify(rule.match))}` };
  }
  // The frontend looks up the path followed by "/?", so the longest prefix is an exact match or ends at a segment.
  return {
    ...compiled,
    pathKey:
      path.type === 'Exact' ? `${normalizePath(path.value)}/?` : prefixOf(path.value) + (path.partial ? '' : '/'),
  };
}

export function* planProxy(sockets: readonly Socket[], options: PlanOptions): Steps<Plan> {
  const planner = new Planner(options);
  let frontends = options.accessLog ? LOG_TRIGGER : '';
  for (const socket of sockets) frontends += yield* planner.addSocket(socket);
  const { files, hosts, paths, targets, subrequests, certificates, fragments } = planner;
  const wildcards = planner.wildcards
    .sort((a, b) => b.specificity - a.specificity)
    .map(({ line }) => line)
    .join('');
  return {
    frontends,
    files,
    hosts,
    wildcards,
    paths,
    targets,
    subrequests,
    certificates,
    fragments,
    problems: [...planner.problems.values()],
  };
}

class Planner {
  readonly files: [string, string][] = [];
  readonly hosts = new Map<string, string>();
  readonly wildcards: { readonly specificity: number; readonly line: string }[] = [];
  readonly paths = new Map<string, string>();
  readonly targets = new Map<string, BackendPlan>();
  readonly subrequests = new Map<string, SubrequestTarget>();
  readonly certificates = new Map<string, CertificatePlan>();
  readonly fragments = new Set<string>();
  readonly problems = new Map<string, Problem>();
  readonly #options: PlanOptions;
  #rules = 0;

  constructor(options: PlanOptions) {
    this.#options = options;
  }

  /** Returns the socket's frontends. */
  *addSocket(socket: Socket): Steps<string> {
    const conditions: string[] = [];
    const [first] = socket.listeners;
    if (first?.protocol === 'TCP' && first.route) this.paths.set(`${socket.key}@`, this.#streamRoute(first.route));
    const splitsTls = socket.listeners.some(({ protocol }) => protocol === 'TLS');
    const hosts = hostsOf(socket);
    const clientTrust = new Map<string, string>();
    for (const host of hosts.values()) {
      const vhost = this.#addHost(socket, host);
      const { listener, route } = host;
      const rules = socket.kind === 'TLS' ? this.#withClientTrust(host, clientTrust) : host.rules;
      if (listener.protocol === 'HTTP') yield* this.#addRules(vhost, rules, conditions);
      else if (route) this.paths.set(`${vhost}${listener.tls ? '@stream@' : '@hello@'}`, this.#streamRoute(route));
      if (splitsTls && listener.tls && (route || listener.protocol === 'HTTP')) {
        this.paths.set(`${vhost}@hello@`, TERMINATE[listener.protocol]);
      }
    }
    const terminating = socket.listeners.find(tlsOf);
    if (!terminating) return renderFrontends(socket, { conditions }, this.#options);

    const isUsable = (keyPair: KeyPair) =>
      this.#admit(
        getOrCreate(keyPairIds, keyPair, () => digest(keyPair.pem)),
        keyPair.source,
        'the certificate',
      );
    const verification = { hosts: [...hosts.keys()], options: clientTrust };
    for (const plan of planCertificates(socket, crtListOf(socket), this.#options.fallbackPem, isUsable, verification)) {
      this.certificates.set(plan.file, plan);
    }
    const caPem = tlsOf(terminating)?.clientValidation?.caPem;
    if (caPem !== undefined && !this.#admit(digest(caPem), terminating.owner, 'the CA certificates')) return '';
    const caFile = caPem === undefined ? undefined : addPem(this.files, caPem);
    return renderFrontends(socket, { conditions, caFile, clientTrust }, this.#options);
  }

  /** Records the CAs of the host's handshakes. Returns its rules, with those closed that need other CAs. */
  #withClientTrust({ hostname, listener, rules }: Host, byHost: Map<string, string>): readonly HttpRule[] {
    const first = rules.find(clientTrustOf);
    const trust = first && clientTrustOf(first);
    if (!trust) return rules;
    const canVerify = hostname !== undefined && !hostname.startsWith('*') && !listener.tls?.clientValidation;
    const isServed = canVerify && this.#admit(trust.id, first.source, 'the CA certificates or their CRL');
    if (isServed)
      byHost.set(
        hostname,
        trustOptions(trust, (pem) => addPem(this.files, pem)),
      );
    return rules.map((rule) => {
      const wanted = clientTrustOf(rule);
      if (!wanted || (isServed && wanted.id === trust.id && !wanted.isMixed)) return rule;
      const reason = 'client certificates need a host name, and the same valid CAs for all of its rules';
      this.#report(rule.source, reason);
      return {
        source: rule.source,
        match: rule.match,
        filters: [{ type: 'Respond', status: 503, reason }],
        backends: [],
      };
    });
  }

  /** Returns the virtual host's name. Its second field names the listener, for the check of misdirected requests. */
  #addHost({ key }: Socket, { hostname, listener }: Host): string {
    const vhost = `${key}|${listener.hostname ?? '*'}|${hostname ?? '*'}|`;
    if (hostname === undefined || hostname.startsWith('*.')) {
      this.wildcards.push({
        specificity: specificity(hostname),
        line: `${hostname?.slice(1) ?? ''}|${key} ${vhost}\n`,
      });
    } else this.hosts.set(hostname.startsWith('?.') ? `${hostname.slice(2)}|?${key}` : `${hostname}|${key}`, vhost);
    return vhost;
  }

  *#addRules(vhost: string, rules: readonly HttpRule[], conditions: string[]): Steps<void> {
    let rank = 0;
    const pathKeys = new Set<string>();
    const partialLengths = new Set<number>();
    for (const rule of rules) {
      if (++this.#rules % RULES_PER_STEP === 0) yield;
      const { target, matchProblem, pathKey, matchId } = getOrCreate(compiledRules, rule, compileRule);
      if (matchProblem) this.#report(rule.source, matchProblem);
      if (matchProblem || (matchId && !this.#admit(matchId, rule.source, 'a match'))) {
        if (!restricts(rule.filters)) continue;
        // Fail closed: the rule's requests would otherwise reach later rules, which may be unrestricted.
        const closed = { source: rule.source, match: { path: ROOT }, backends: [] };
        if (!this.paths.has(`${vhost}/`))
          this.paths.set(`${vhost}/`, `${rank}|${this.#httpRoute(closed, httpTarget(closed))}`);
        return;
      }
      if (matchId) {
        conditions.push(...conditionLines(vhost, rank, rule, `c${conditions.length}`));
        this.paths.set(`${vhost}@${rank++}@`, `0|${this.#httpRoute(rule, target)}`);
      } else if (pathKey && !isShadowed(pathKey, pathKeys, partialLengths)) {
        pathKeys.add(pathKey);
        if (rule.match.path.partial) partialLengths.add(pathKey.length);
        this.paths.set(vhost + pathKey, `${rank}|${this.#httpRoute(rule, target)}`);
      }
    }
    if (rank > 0 && !this.paths.has(`${vhost}/`)) this.paths.set(`${vhost}/`, `${rank}|`);
  }

  #httpRoute({ source, match }: HttpRule, target: Target): string {
    return this.#addTarget(source, target, () => httpTarget({ source, match, backends: [] }));
  }

  #streamRoute(route: StreamRoute): string {
    const { source } = route;
    return `0|${this.#addTarget(source, streamTarget(route), () => streamTarget({ source, backends: [] }))}`;
  }

  #addTarget(source: ObjectRef, wanted: Target, failing: () => Target): string {
    if (wanted.problem) this.#report(source, wanted.problem);
    const fragment = getOrCreate(targetFragments, wanted, fragmentOf);
    const checksNames =
      this.#options.rejected.has(fragment) &&
      profilesOf(wanted).some(({ backendText }) => backendText.includes(ALT_NAMES_FILTER));
    const what = checksNames ? 'subjectAltNames, which need HAProxy 2.6' : 'the settings of a rule';
    const { name, entries, subrequests } = this.#admit(fragment, source, what) ? wanted : failing();
    for (const subrequest of subrequests ?? []) this.subrequests.set(subrequest.name, subrequest);
    for (const [key, backend] of entries) this.targets.set(key, backend);
    return name;
  }

  #admit(fragment: string, object: ObjectRef, what: string): boolean {
    this.fragments.add(fragment);
    if (!this.#options.rejected.has(fragment)) return true;
    this.#report(object, `HAProxy refuses ${what}`);
    return false;
  }

  #report(object: ObjectRef, message: string): void {
    this.problems.set(`${refKey(object)} ${message}`, { object, reason: 'Invalid', message });
  }
}
