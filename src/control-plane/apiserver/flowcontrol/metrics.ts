import { type Cell, type Distribution, labelText, Registry } from '../../../lib/metrics.ts';
import type { ResponseHeaders } from '../http/transport/exchange.ts';
import type { FlowBinding } from './flow-binding.ts';

const PREFIX = 'apiserver_flowcontrol_';
const queueLengths = [0, 10, 25, 50, 100, 250, 500, 1000];
const seconds = [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30];
const seats = [1, 2, 4, 8, 16, 32, 64, 100];
const watchers = [0, 1, 10, 100, 1000, 10_000];

/** kube-apiserver's flow control metrics. */
export class FairnessMetrics {
  readonly #registry: Registry;

  constructor(registry = new Registry()) {
    this.#registry = registry;
  }

  /** The metrics of one pair of FlowSchema and priority level. */
  binding(schema: string, level: string, headers: ResponseHeaders): FlowBinding {
    return new CountedLane(this.#registry, schema, level, headers);
  }

  limits(level: string, nominal: number, lower: number, upper: number): void {
    const labels = labelText({ priority_level: level });
    this.#gauge('nominal_limit_seats', '[BETA] Nominal seats of a priority level.').set(labels, nominal);
    this.#gauge('lower_limit_seats', '[ALPHA] Lower seat limit of a priority level, after lending.').set(labels, lower);
    this.#gauge('upper_limit_seats', '[ALPHA] Upper seat limit of a priority level, after borrowing.').set(
      labels,
      upper,
    );
  }

  adjusted(
    level: string,
    demand: {
      readonly highWatermark: number;
      readonly average: number;
      readonly deviation: number;
      readonly smoothed: number;
    },
    target: number,
    current: number,
  ): void {
    const labels = labelText({ priority_level: level });
    this.#gauge('current_limit_seats', '[ALPHA] Current seat limit of a priority level.').set(labels, current);
    this.#gauge('demand_seats_high_watermark', '[ALPHA] Peak seat demand in the last adjustment period.').set(
      labels,
      demand.highWatermark,
    );
    this.#gauge('demand_seats_average', '[ALPHA] Mean seat demand in the last adjustment period.').set(
      labels,
      demand.average,
    );
    this.#gauge('demand_seats_stdev', '[ALPHA] Standard deviation of seat demand in the last adjustment period.').set(
      labels,
      demand.deviation,
    );
    this.#gauge('demand_seats_smoothed', '[ALPHA] Smoothed seat demand.').set(labels, demand.smoothed);
    this.#gauge('target_seats', '[ALPHA] Target seat limit of a priority level.').set(labels, target);
  }

  fairFraction(fraction: number): void {
    this.#gauge('seat_fair_frac', '[ALPHA] Fraction of its target seats that each priority level receives.').set(
      '',
      fraction,
    );
  }

  #gauge(name: string, help: string) {
    return this.#registry.gauge(PREFIX + name, help);
  }
}

class CountedLane implements FlowBinding {
  readonly schema: string;
  readonly level: string;
  readonly headers: ResponseHeaders;
  readonly waiting: Cell;
  readonly waitingSeats: Cell;
  readonly executing: Cell;
  readonly executingSeats: Cell;
  readonly dispatched: Cell;
  readonly estimatedSeats: Distribution;
  readonly waited: Distribution;
  readonly executed: Distribution;
  readonly #registry: Registry;
  readonly #labels: string;
  #refused: Distribution | undefined;
  #watched: Distribution | undefined;
  #watchers: Distribution | undefined;
  #queueLength: Distribution | undefined;

  constructor(registry: Registry, schema: string, level: string, headers: ResponseHeaders) {
    this.#registry = registry;
    this.schema = schema;
    this.level = level;
    this.headers = headers;
    const labels = labelText({ flow_schema: schema, priority_level: level });
    this.#labels = labels;
    const gauge = (name: string, help: string) => registry.gauge(PREFIX + name, help).of(labels);
    this.waiting = gauge('current_inqueue_requests', '[BETA] Queued requests.');
    this.waitingSeats = gauge('current_inqueue_seats', '[ALPHA] Seats needed by queued requests.');
    this.executing = gauge(
      'current_executing_requests',
      '[BETA] Executing requests; watches count during initialization only.',
    );
    this.executingSeats = gauge('current_executing_seats', '[BETA] Seats in use.');
    this.dispatched = registry.counter(`${PREFIX}dispatched_requests_total`, '[BETA] Dispatched requests.').of(labels);
    this.estimatedSeats = this.#distribution('work_estimated_seats', '[ALPHA] Estimated seats per request.', seats);
    this.waited = this.#distribution(
      'request_wait_duration_seconds',
      '[BETA] Time that requests spent queued, in seconds.',
      seconds,
      'execute="true",',
    );
    this.executed = this.#distribution(...execution, 'type="regular"');
  }

  get refused(): Distribution {
    this.#refused ??= this.#distribution(
      'request_wait_duration_seconds',
      '[BETA] Time that requests spent queued, in seconds.',
      seconds,
      'execute="false",',
    );
    return this.#refused;
  }

  get watched(): Distribution {
    this.#watched ??= this.#distribution(...execution, 'type="watch"');
    return this.#watched;
  }

  get watchers(): Distribution {
    this.#watchers ??= this.#distribution(
      'watch_count_samples',
      '[ALPHA] Watchers notified per mutating request.',
      watchers,
    );
    return this.#watchers;
  }

  get queueLength(): Distribution {
    this.#queueLength ??= this.#distribution(
      'request_queue_length_after_enqueue',
      '[ALPHA] Queue length after a request was enqueued.',
      queueLengths,
    );
    return this.#queueLength;
  }

  notAccommodated(): void {
    this.#registry
      .counter(
        `${PREFIX}request_dispatch_no_accommodation_total`,
        '[ALPHA] Dispatch attempts that failed for lack of free seats.',
      )
      .add(this.#labels);
  }

  rejected(reason: string): void {
    this.#registry
      .counter(`${PREFIX}rejected_requests_total`, '[BETA] Rejected requests.')
      .add(`${this.#labels},reason="${reason}"`);
  }

  /** `more` precedes the other labels if it ends in a comma, and follows them otherwise. */
  #distribution(name: string, help: string, bounds: readonly number[], more = ''): Distribution {
    const labels = more === '' ? this.#labels : more.endsWith(',') ? more + this.#labels : `${this.#labels},${more}`;
    return this.#registry.histogram(PREFIX + name, help, bounds).of(labels);
  }
}

const execution = [
  'request_execution_seconds',
  '[ALPHA] Request execution time in seconds; watches count during initialization only.',
  seconds,
] as const;
