/** A Tracer on OpenTelemetry's SDK. It registers nothing globally. */
import { AsyncLocalStorage } from 'node:async_hooks';
import * as otel from '@opentelemetry/api';
import { CompositePropagator, W3CBaggagePropagator, W3CTraceContextPropagator } from '@opentelemetry/core';
import { detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import { ParentBasedSampler, TraceIdRatioBasedSampler, TracerProvider } from '@opentelemetry/sdk-trace';
import { ownText } from '../../../lib/own-text.ts';
import { MILLION } from './configuration.ts';
import { exportSpans } from './exporter.ts';
import type { Span, SpanAttributes, Tracer, TracerOptions } from './tracer.ts';

/** Of a name or a value. With the length of the queue, it bounds the memory of spans. */
export const MAX_TEXT_LENGTH = 512;

const bounded = (text: string): string => ownText(text.slice(0, MAX_TEXT_LENGTH));

interface Parent {
  readonly context: otel.Context;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** Nested spans share one reading of the wall clock. With the SDK's own, a child could start before its parent. */
function outermost(context = otel.ROOT_CONTEXT): Parent {
  const origin = Date.now() - performance.now();
  return { context, now: () => origin + performance.now() };
}

export function startSdkTracer(options: TracerOptions): Tracer {
  const rate = (options.configuration.samplingRatePerMillion ?? 0) / MILLION;
  const provider = new TracerProvider({
    resource: detectResources({ detectors: [envDetector] }).merge(resourceFromAttributes(options.resource)),
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(rate) }),
    spanProcessors: [exportSpans(options)],
  });
  const tracer = provider.getTracer('skiff');
  const propagator = new CompositePropagator({
    propagators: [new W3CTraceContextPropagator(), new W3CBaggagePropagator()],
  });
  // Timers inherit the store, and outlive the work that set them. The span is therefore taken out when that ends.
  const underWay = new AsyncLocalStorage<{ span: Span | undefined }>();

  function start(name: string, parent: Parent, how: otel.SpanOptions, attributes: SpanAttributes = {}): Span {
    const { now } = parent;
    const inner = tracer.startSpan(bounded(name), { startTime: now(), ...how }, parent.context);
    const context = otel.trace.setSpan(parent.context, inner);
    const span: Span = {
      isSampled: inner.isRecording(),
      child: (child, more) => start(child, { context, now }, {}, more),
      client: (child, more) => start(child, { context, now }, { kind: otel.SpanKind.CLIENT }, more),
      headers() {
        const headers: Record<string, string> = {};
        propagator.inject(context, headers, otel.defaultTextMapSetter);
        return headers;
      },
      set(more) {
        if (!span.isSampled) return;
        for (const [key, value] of Object.entries(more))
          if (value !== undefined) inner.setAttribute(key, typeof value === 'string' ? bounded(value) : value);
      },
      end(hasFailed) {
        if (hasFailed) inner.setStatus({ code: otel.SpanStatusCode.ERROR });
        inner.end(now());
      },
    };
    span.set(attributes);
    return span;
  }

  return {
    server(name, { headers, isTrusted, ageMs = 0 }) {
      const caller = propagator.extract(otel.ROOT_CONTEXT, headers, otel.defaultTextMapGetter);
      const context = otel.trace.getSpanContext(caller);
      const link = !isTrusted && context && { root: true, links: [{ context }] };
      const parent = outermost(caller);
      return start(name, parent, { kind: otel.SpanKind.SERVER, startTime: parent.now() - ageMs, ...link });
    },
    async trace(name, attributes, work) {
      const span = start(name, outermost(), {}, attributes);
      const store: { span: Span | undefined } = { span };
      let hasFailed = true;
      try {
        const result = await underWay.run(store, work);
        hasFailed = false;
        return result;
      } finally {
        store.span = undefined;
        span.end(hasFailed);
      }
    },
    client: (name, attributes) =>
      underWay.getStore()?.span?.client(name, attributes) ??
      start(name, outermost(), { kind: otel.SpanKind.CLIENT }, attributes),
    stop: () => provider.shutdown(),
  };
}
