import type { Logger } from '../../lib/log.ts';
import type { DnsClient } from '../../node/dataplane/dns-clients.ts';
import type { Forwarded } from './forwarder.ts';
import { encodeOutcome, followed, type Outcome, rcodeOf, renamed } from './outcome.ts';
import { encodeRefusal, plain } from './protocol/response.ts';
import { encodeQuestion, IN, parseQuery, type Query, RCODE, TYPE } from './protocol/wire.ts';
import { type DnsConfig, emptyConfig } from './rules/config.ts';
import { arePlain, isPlainName, isWithin, longestZone } from './rules/names.ts';
import { type Rewrite, rewrite } from './rules/rewrites.ts';
import {
  type Answer,
  type Forward,
  forwardOf,
  noCustomConfig,
  ownAnswer,
  type ServerBlock,
} from './rules/server-block.ts';
import { StaticHosts } from './rules/static-hosts.ts';
import type { ClusterZone } from './zone.ts';

interface Upstreams {
  /** Without `forward`, by the stub domains and default servers. */
  resolve(query: Query, forward?: Forward): Promise<Forwarded>;
}

interface Request {
  readonly query: Query;
  readonly source?: string;
  /** How often a CNAME or a forward has led back to this server. */
  readonly depth: number;
}

type Pending = Outcome | Promise<Outcome>;

const MAX_DEPTH = 4;

/** Local answers stay synchronous. */
const after = <T>(pending: Pending, next: (outcome: Outcome) => T): T | Promise<T> =>
  pending instanceof Promise ? pending.then(next) : next(pending);

/** Turns a query message into its response message, without I/O of its own. */
export class Resolver {
  clientAt: ((address: string) => DnsClient | undefined) | undefined;
  readonly #zone: Pick<ClusterZone, 'answer'>;
  readonly #upstreams: Upstreams;
  readonly #log: Logger;
  /** Called for each query that is a loop detection probe. */
  readonly #onProbe: (label: string) => void;
  #config = emptyConfig;
  #custom = noCustomConfig;
  #clusterDomain = '';
  #hosts = new StaticHosts(new Map());

  constructor(
    zone: Pick<ClusterZone, 'answer'>,
    upstreams: Upstreams,
    log: Logger,
    onProbe: (label: string) => void = () => {},
  ) {
    this.#zone = zone;
    this.#upstreams = upstreams;
    this.#log = log;
    this.#onProbe = onProbe;
  }

  configure(clusterDomain: string, config: DnsConfig, custom = noCustomConfig): void {
    this.#clusterDomain = clusterDomain;
    this.#config = config;
    this.#custom = custom;
    this.#hosts = new StaticHosts(config.hosts);
  }

  /**
   * Never throws or rejects. Returns a Buffer for an immediate response, a promise for a forwarded query, and undefined
   * if the message gets no response.
   */
  respond(message: Buffer, transport: 'udp' | 'tcp', source?: string): Buffer | Promise<Buffer> | undefined {
    const parsed = parseQuery(message);
    if (!parsed) return undefined;
    if ('refusal' in parsed) return encodeRefusal(parsed.refusal);
    const { query } = parsed;
    const limit = transport === 'udp' ? query.udpSize : 0xffff;
    const pending = refusalOf(query) ?? this.#resolve({ query, source, depth: 0 });
    return after(pending, (outcome) => encodeOutcome(query, outcome, limit));
  }

  #resolve(request: Request): Pending {
    if (request.depth > MAX_DEPTH) return plain(RCODE.SERVFAIL);
    return rewriting(this.#config.rewrites, request, (rewritten) => this.#route(rewritten));
  }

  #route(request: Request): Pending {
    const { labels, type } = request.query;
    const isOutside = () => !isWithin(labels.join('.'), this.#clusterDomain);
    const configured = this.#hosts.answer(labels, type);
    if (configured && isOutside()) return configured;
    const { blocks, defaultBlock } = this.#custom;
    const own = longestZone(blocks, labels);
    const block = own && own.depth > this.#stubDepth(labels) && isOutside() ? own.value : defaultBlock;
    // A Compose pod's own names win over outside ones.
    if (block !== defaultBlock && labels.at(-1) !== 'arpa' && this.#client(request)) {
      const local = this.#fromCluster(request);
      if (local) return local;
    }
    const pending = rewriting(block.rewrites, request, (rewritten) => this.#serve(block, rewritten));
    if (!block.logs) return pending;
    return after(pending, (outcome) => {
      this.#log.info({ client: request.source, query: labels.join('.'), type, rcode: rcodeOf(outcome) }, 'DNS query');
      return outcome;
    });
  }

  #serve(block: ServerBlock, request: Request): Pending {
    const { query } = request;
    const own = ownAnswer(block, query.labels, query.type);
    if (own) return this.#follow(request, own);
    const local = block.servesCluster && this.#fromCluster(request);
    if (local) return local;
    const forward = forwardOf(block, query.labels);
    const isDefault = block === this.#custom.defaultBlock;
    if (isDefault && (!forward || this.#isOverridden(forward, query.labels))) return this.#forward(query);
    if (!forward) return plain(RCODE.SERVFAIL);
    if (forward.to === 'self') return this.#resolve({ ...request, depth: request.depth + 1 });
    return this.#forward(query, forward);
  }

  /** The ConfigMap skiff-dns wins where it names the same domain or a longer one. */
  #isOverridden({ zone }: Forward, labels: readonly string[]): boolean {
    if (zone === '' && this.#config.upstreamNameservers.length > 0) return true;
    return this.#stubDepth(labels) >= zone.split('.').length;
  }

  #stubDepth(labels: readonly string[]): number {
    return longestZone(this.#config.stubDomains, labels)?.depth ?? 0;
  }

  #client({ source }: Request): DnsClient | undefined {
    return source === undefined ? undefined : this.clientAt?.(source);
  }

  #fromCluster(request: Request): Pending | undefined {
    const { labels, type } = request.query;
    const answer = this.#zone.answer(labels, type, this.#client(request));
    if (answer?.rcode === RCODE.NXDOMAIN) this.#onProbe(labels[0] ?? '');
    return answer && this.#follow(request, answer);
  }

  /** Adds the records of a CNAME's target. */
  #follow({ query, depth }: Request, answer: Answer): Pending {
    if (answer.alias === undefined) return answer;
    const target = { ...withName(query, answer.alias), recursionDesired: true };
    return after(this.#resolve({ query: target, depth: depth + 1 }), (outcome) => followed(answer, outcome));
  }

  async #forward(query: Query, forward?: Forward): Promise<Outcome> {
    if (!query.recursionDesired) return plain(RCODE.REFUSED);
    try {
      return await this.#upstreams.resolve(query, forward);
    } catch (error) {
      this.#log.debug({ err: error, name: query.labels.join('.') }, 'failed to forward a DNS query');
      return plain(RCODE.SERVFAIL);
    }
  }
}

function refusalOf({ edns, class: dnsClass, type }: Query): Outcome | undefined {
  if (edns && edns.version > 0) return plain(RCODE.BADVERS);
  if (dnsClass !== IN) return plain(RCODE.REFUSED);
  // Zone transfers, and ANY, which is mainly used for reflection attacks (RFC 8482).
  return type >= 251 && type <= 255 ? plain(RCODE.NOTIMP) : undefined;
}

function rewriting(rules: readonly Rewrite[], request: Request, next: (request: Request) => Pending): Pending {
  const { query } = request;
  if (rules.length === 0 || !arePlain(query.labels)) return next(request);
  const asked = query.labels.join('.');
  const name = rewrite(rules, asked);
  if (name === asked) return next(request);
  if (!isPlainName(name)) return plain(RCODE.SERVFAIL);
  return after(next({ ...request, query: withName(query, name) }), (outcome) => renamed(outcome, name, query));
}

function withName(query: Query, name: string): Query {
  const labels = name.split('.');
  return { ...query, labels, question: encodeQuestion(labels, query.type) };
}

/** Builds a query that the resolver itself sends upstream. */
export function makeQuery(labels: readonly string[], type: number = TYPE.A): Query {
  const question = encodeQuestion(labels, type);
  return {
    id: 0,
    opcode: 0,
    recursionDesired: true,
    checkingDisabled: false,
    labels,
    type,
    class: IN,
    question,
    udpSize: 512,
  };
}
