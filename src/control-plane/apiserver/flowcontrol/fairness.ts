import type { FlowSchema, PriorityLevelConfiguration } from '../../../kube/api/flowcontrol/v1.gen.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import type { Registry } from '../../../lib/metrics.ts';
import type { Exchange } from '../http/transport/exchange.ts';
import type { RequestInfo } from '../http/transport/request-info.ts';
import { mandatoryLevels, mandatorySchemas } from '../validation/cluster/flowcontrol-mandatory.ts';
import { adjust } from './borrowing.ts';
import type { FlowBinding } from './flow-binding.ts';
import { PriorityLevel } from './level.ts';
import { matchingOrder, type RulesOfUser, SchemaMatcher } from './matching.ts';
import { FairnessMetrics } from './metrics.ts';
import { StartQueue } from './start-queue.ts';
import { Ticket, type WorkEstimate } from './ticket.ts';
import { WatchCount } from './watch-count.ts';
import { isList, isWrite, listEstimate, type ObjectStatistics, plainEstimate, writeEstimate } from './work-estimate.ts';

/** Interval between borrowing adjustments. */
const ADJUST_MS = 10_000;
/** Maximum time in a queue, whatever the request's timeout. */
const MAX_WAIT_MS = 60_000;
/** How long a request that only waits may keep seats that others need. */
const UNSEAT_MS = 100;

export interface FairnessOptions {
  readonly clock: Clock;
  /** The sum of --max-requests-inflight and --max-mutating-requests-inflight. */
  readonly seats: number;
  /** Object count and size of the requested resource, if known. */
  readonly statistics?: (info: RequestInfo) => ObjectStatistics | undefined;
  readonly registry?: Registry;
}

/** A compiled FlowSchema with its priority level. */
interface ActiveSchema {
  readonly name: string;
  readonly matcher: SchemaMatcher;
  readonly level: PriorityLevel;
  readonly distinguisher: string | undefined;
  readonly headers: FlowBinding['headers'];
  binding: FlowBinding | undefined;
}

interface Candidate {
  readonly schema: ActiveSchema;
  readonly rules: RulesOfUser;
}

/**
 * API Priority and Fairness: classifies requests into priority levels and divides the server's seats among them. Each
 * level's QueueSet does the queuing.
 * https://kubernetes.io/docs/concepts/cluster-administration/flow-control/
 */
export class Fairness {
  readonly starts: StartQueue;
  readonly #options: FairnessOptions;
  readonly #metrics: FairnessMetrics;
  readonly #watches = new WatchCount();
  #levels = new Map<string, PriorityLevel>();
  #schemas: readonly ActiveSchema[] = [];
  /** Cached by user object, which authenticators reuse across requests. */
  #candidates = new WeakMap<UserInfo, readonly Candidate[]>();
  #timer: Timer | undefined;
  #unseatTimer: Timer | undefined;

  constructor(options: FairnessOptions) {
    this.#options = options;
    this.#metrics = new FairnessMetrics(
      options.registry?.child(
        ({ flow_schema: schema, priority_level: level }) =>
          (!level || this.#levels.has(level)) && (!schema || this.#schemas.some(({ name }) => name === schema)),
      ),
    );
    this.starts = new StartQueue();
    this.configure([], []);
    this.#adjustLater();
  }

  get levels(): readonly PriorityLevel[] {
    return [...this.#levels.values()];
  }

  /** Applies the configuration objects, adding the mandatory ones if they are missing. */
  configure(levels: readonly PriorityLevelConfiguration[], schemas: readonly FlowSchema[]): void {
    const { clock, seats } = this.#options;
    const next = new Map<string, PriorityLevel>();
    const take = (configuration: PriorityLevelConfiguration) => {
      const { name } = configuration.metadata;
      const level = this.#levels.get(name) ?? new PriorityLevel(name, clock);
      level.configure(configuration);
      next.set(name, level);
    };
    for (const configuration of levels) if (PriorityLevel.isSound(configuration)) take(configuration);
    for (const configuration of mandatoryLevels) {
      if (!next.has(configuration.metadata.name)) take(configuration);
    }
    const given = schemas.filter(({ spec }) => next.has(spec.priorityLevelConfiguration.name)).sort(matchingOrder);
    const isGiven = (schema: FlowSchema) => given.some(({ metadata }) => metadata.name === schema.metadata.name);
    const [first, last] = mandatorySchemas.map((schema) => (isGiven(schema) ? [] : [schema]));
    const active = [...(first ?? []), ...given, ...(last ?? [])].map((schema) => this.#activate(schema, next));
    // A deleted level stays until its requests finish.
    for (const [name, level] of this.#levels) {
      if (next.has(name)) continue;
      if (level.requests.idle) {
        level.requests.close();
        continue;
      }
      level.quiescing = true;
      next.set(name, level);
    }
    this.#levels = next;
    this.#schemas = active;
    this.#candidates = new WeakMap();
    const shares = this.levels.reduce((sum, level) => sum + level.shares, 0);
    for (const level of next.values()) {
      level.share(seats, shares);
      this.#metrics.limits(level.name, level.nominal, level.least, level.most);
    }
    this.#adjust();
  }

  #activate({ metadata, spec }: FlowSchema, levels: ReadonlyMap<string, PriorityLevel>): ActiveSchema {
    const level = levels.get(spec.priorityLevelConfiguration.name);
    if (!level) throw new Error(`no priority level for the flow schema ${metadata.name}`);
    return {
      name: metadata.name,
      matcher: new SchemaMatcher({ spec } as FlowSchema),
      level,
      distinguisher: spec.distinguisherMethod?.type,
      // UIDs instead of names, so that clients do not learn how they are classified.
      headers: {
        'x-kubernetes-pf-flowschema-uid': metadata.uid ?? '',
        'x-kubernetes-pf-prioritylevel-uid': level.uid,
      },
      binding: undefined,
    };
  }

  /** Classifies a request and requests its seats. The returned ticket is executing, waiting or rejected. */
  enter(info: RequestInfo, user: UserInfo, query: URLSearchParams | undefined): Ticket<PriorityLevel> {
    const schema = this.#schemaOf(info, user);
    const { level } = schema;
    schema.binding ??= this.#metrics.binding(schema.name, level.name, schema.headers);
    const estimate = this.#estimate(info, query, level, schema.binding);
    const ticket = new Ticket(schema.binding, level, info, user, distinguish(schema, info, user), estimate);
    schema.binding.estimatedSeats.observe(ticket.seats);
    level.requests.start(ticket);
    if (ticket.state !== 'executing') this.#unseatLater();
    if (ticket.state === 'rejected') level.dropped.record(ticket.arrivedAt);
    else if (ticket.state === 'executing' && !level.exempt) schema.binding.waited.observe(0);
    return ticket;
  }

  /** Resolves when a queued request is dispatched or rejected, after at most a quarter of its timeout. */
  wait(ticket: Ticket<PriorityLevel>, exchange: Exchange, timeoutMs: number): Promise<void> {
    const { clock } = this.#options;
    const { level, binding } = ticket;
    return new Promise((resolve) => {
      const timer = clock.after(Math.min(timeoutMs / 4, MAX_WAIT_MS), () => level.requests.cancel(ticket));
      ticket.onDecision = () => {
        timer.stop();
        const waited = (clock.now() - ticket.arrivedAt) / 1000;
        if (ticket.state === 'rejected') {
          binding.refused.observe(waited);
          level.dropped.record(clock.now());
        } else {
          binding.waited.observe(waited);
        }
        resolve();
      };
      exchange.onClose(() => level.requests.cancel(ticket));
    });
  }

  /** Releases the seats of a finished request or an established watch. Idempotent. */
  leave(ticket: Ticket<PriorityLevel>): void {
    this.#leave(ticket, ticket.level);
  }

  #leave(ticket: Ticket, level: PriorityLevel): void {
    if (ticket.state !== 'executing') return;
    const { binding, info } = ticket;
    const seconds = (this.#options.clock.now() - ticket.startedAt) / 1000;
    (info.verb === 'watch' ? binding.watched : binding.executed).observe(seconds);
    this.starts.done(level);
    level.requests.finish(ticket);
    if (level.quiescing && level.requests.idle && this.#levels.delete(level.name)) level.requests.close();
  }

  /**
   * While seats are scarce, takes them from requests that wait for their client or for memory, or else unfinished uploads
   * would shut a priority level. The memory budget bounds those, except for the overhead of privileged tenants.
   */
  #unseatLater(): void {
    const { clock } = this.#options;
    this.#unseatTimer ??= clock.after(UNSEAT_MS, () => {
      this.#unseatTimer = undefined;
      for (const level of this.levels) {
        const { requests, exempt } = level;
        if (exempt) continue;
        for (const ticket of [...requests.executing])
          if (clock.now() - ticket.startedAt >= UNSEAT_MS && isIdle(ticket)) this.#leave(ticket, level);
        if (requests.waiting > 0) this.#unseatLater();
      }
    });
  }

  /** Counts a watch for write work estimates. Returns a function that removes it. */
  watching(info: RequestInfo, query: URLSearchParams | undefined): () => void {
    return this.#watches.add(info, query?.get('fieldSelector') ?? undefined);
  }

  close(): void {
    this.#timer?.stop();
    this.#unseatTimer?.stop();
    for (const level of this.#levels.values()) level.requests.close();
  }

  #schemaOf(info: RequestInfo, user: UserInfo): ActiveSchema {
    let candidates = this.#candidates.get(user);
    if (!candidates) {
      candidates = this.#schemas
        .map((schema) => ({ schema, rules: schema.matcher.rulesOf(user) }))
        .filter(({ rules }) => rules.length > 0);
      this.#candidates.set(user, candidates);
    }
    for (const { schema, rules } of candidates) for (const rule of rules) if (rule(info)) return schema;
    const rest = this.#schemas.find(({ name }) => name === 'catch-all');
    if (!rest) throw new Error('no catch-all flow schema');
    return rest;
  }

  #estimate(
    info: RequestInfo,
    query: URLSearchParams | undefined,
    level: PriorityLevel,
    binding: FlowBinding,
  ): WorkEstimate {
    if (isWrite(info)) {
      const watches = this.#watches.concernedBy(info);
      binding.watchers.observe(watches);
      return writeEstimate(watches, level.mostSeats);
    }
    if (isList(info, query)) return listEstimate(info, query, this.#options.statistics?.(info), level.mostSeats);
    return plainEstimate();
  }

  #adjustLater(): void {
    this.#timer = this.#options.clock.after(ADJUST_MS, () => {
      this.#adjust();
      this.#adjustLater();
    });
  }

  #adjust(): void {
    const now = this.#options.clock.now();
    for (const { demand, requests } of this.#levels.values()) demand.update(requests.demand.take(now));
    const { adjustments, fairFraction } = adjust(this.levels);
    this.#metrics.fairFraction(fairFraction);
    for (const { level, target, seats } of adjustments) {
      level.apply(seats);
      this.#metrics.adjusted(level.name, level.demand, target, seats);
    }
  }
}

const isIdle = ({ exchange }: Ticket): boolean =>
  exchange !== undefined && !exchange.claim.tenant.isPrivileged && (exchange.isStalled || exchange.claim.isWaiting);

function distinguish({ level, distinguisher }: ActiveSchema, info: RequestInfo, user: UserInfo): string {
  if (!level.usesQueues || distinguisher === undefined) return '';
  return distinguisher === 'ByUser' ? user.name : info.namespace;
}
