/** What components see of OpenTelemetry. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { TracingConfiguration } from './configuration.ts';

/** Undefined values are left out. None may hold a secret, a request's body or an error's message. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

export interface Span {
  /** If false, its attributes are discarded, and need not be computed. */
  readonly isSampled: boolean;
  child(name: string, attributes?: SpanAttributes): Span;
  /** The span of a request to another process. */
  client(name: string, attributes?: SpanAttributes): Span;
  /** traceparent, tracestate and baggage, for that request. */
  headers(): Record<string, string>;
  set(attributes: SpanAttributes): void;
  end(hasFailed?: boolean): void;
}

export interface IncomingRequest {
  readonly headers: IncomingHttpHeaders;
  /** Whether the caller's traceparent decides on sampling. Otherwise the span starts a trace that links to the caller's. */
  readonly isTrusted: boolean;
  /** How long ago it arrived. */
  readonly ageMs?: number;
}

export interface Tracer {
  server(name: string, request: IncomingRequest): Span;
  /** Runs `work` in a new trace. */
  trace<T>(name: string, attributes: SpanAttributes, work: () => Promise<T>): Promise<T>;
  /** Like `Span.client`, below the `trace` call that is under way. Outside one, it starts a trace. */
  client(name: string, attributes?: SpanAttributes): Span;
  /** Exports the remaining spans, unless the collector is slow. */
  stop(): Promise<void>;
}

export interface TracerOptions {
  readonly configuration: TracingConfiguration;
  /** Describes the process, with at least service.name. */
  readonly resource: SpanAttributes;
  readonly clock: Clock;
  readonly log: Logger;
}
