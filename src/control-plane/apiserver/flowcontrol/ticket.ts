import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { Exchange } from '../http/transport/exchange.ts';
import type { RequestInfo } from '../http/transport/request-info.ts';
import type { FlowBinding } from './flow-binding.ts';

/** The seats that a request takes while it executes, and for `lingersMs` afterwards while watch events are sent. */
export interface WorkEstimate {
  readonly initialSeats: number;
  readonly finalSeats: number;
  readonly lingersMs: number;
}

/** The assumed duration of a request until it has finished. */
export const ESTIMATED_SECONDS = 0.003;

/** The state of a request in its priority level. */
export class Ticket<Level = unknown> {
  readonly binding: FlowBinding;
  readonly level: Level;
  readonly info: RequestInfo;
  readonly user: UserInfo;
  /** The flow distinguisher: a user, a namespace or "". */
  readonly distinguisher: string;
  readonly initialSeats: number;
  finalSeats: number;
  lingersMs: number;
  /** The larger of the initial and final seats. */
  seats: number;
  /** Estimated seat-seconds. */
  readonly work: number;
  state: 'new' | 'waiting' | 'executing' | 'rejected' | 'over' = 'new';
  queue: Queue | undefined;
  /** Milliseconds since the epoch. */
  arrivedAt = 0;
  startedAt = 0;
  /** Tells whether the request uses its seats or only waits. */
  exchange: Pick<Exchange, 'isStalled' | 'claim'> | undefined;
  /** Called once when a queued request is dispatched or rejected. */
  onDecision: (() => void) | undefined;

  constructor(
    binding: FlowBinding,
    level: Level,
    info: RequestInfo,
    user: UserInfo,
    distinguisher: string,
    estimate: WorkEstimate,
  ) {
    this.binding = binding;
    this.level = level;
    this.info = info;
    this.user = user;
    this.distinguisher = distinguisher;
    this.initialSeats = estimate.initialSeats;
    this.finalSeats = estimate.finalSeats;
    this.lingersMs = estimate.lingersMs;
    this.seats = Math.max(estimate.initialSeats, estimate.finalSeats);
    this.work = estimate.initialSeats * ESTIMATED_SECONDS + (estimate.finalSeats * estimate.lingersMs) / 1000;
  }

  /** Limits the final seats to `limit` and lengthens their duration in proportion. */
  narrow(limit: number): void {
    if (this.finalSeats <= limit || limit <= 0) return;
    this.lingersMs = (this.finalSeats * this.lingersMs) / limit;
    this.finalSeats = limit;
    this.seats = Math.max(this.initialSeats, limit);
  }

  decided(): void {
    const notify = this.onDecision;
    this.onDecision = undefined;
    notify?.();
  }
}

export interface Queue {
  readonly index: number;
  /** In order of arrival. */
  readonly waiting: Set<Ticket>;
  /** Seat-seconds charged to this queue. Only differences between queues matter. */
  usage: number;
}
