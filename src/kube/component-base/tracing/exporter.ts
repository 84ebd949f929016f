/** Sends finished spans to an OTLP collector. No request ever waits for it. */
import { credentials } from '@grpc/grpc-js';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-grpc';
import { BatchSpanProcessor, type SpanExporter, type SpanProcessor } from '@opentelemetry/sdk-trace';
import { within } from '../../../lib/async/hedge.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { collectorUrl } from './configuration.ts';
import type { TracerOptions } from './tracer.ts';

export const MAX_QUEUED_SPANS = 2048;
const STOP_MS = 2_000;

export function exportSpans({ configuration, clock, log }: Omit<TracerOptions, 'resource'>): SpanProcessor {
  const url = chooseUrl(configuration.endpoint, process.env);
  const otlp = new OTLPTraceExporter({ url, credentials: credentials.createInsecure() });
  let queued = 0;
  /** Set from the first lost span until the collector has caught up, so that an outage is logged once. */
  let isLosing = false;
  const lose = (why: string) => {
    if (!isLosing) log.warn(`spans are dropped, because the trace collector ${why}`);
    isLosing = true;
  };
  const exporter: SpanExporter = {
    export(spans, done) {
      queued -= spans.length;
      withoutProxy(new URL(url).hostname, () =>
        otlp.export(spans, (result) => {
          if (result.error) lose(`has failed: ${result.error.message}`);
          else if (isLosing && queued < MAX_QUEUED_SPANS / 4) {
            isLosing = false;
            log.info('the trace collector receives all spans again');
          }
          done(result);
        }),
      );
    },
    shutdown: () => otlp.shutdown(),
  };
  const batches = new BatchSpanProcessor({ exporter, maxQueueSize: MAX_QUEUED_SPANS });
  return {
    onStart() {},
    onEnd(span) {
      // The SDK would drop it without a word.
      if (queued >= MAX_QUEUED_SPANS) return lose('is too slow');
      queued++;
      batches.onEnd(span);
    },
    forceFlush: () => batches.forceFlush(),
    async shutdown() {
      // After a failed flush, which is logged, the SDK leaves the connection open.
      const flushed = batches.shutdown().catch(() => otlp.shutdown());
      await within(clock, STOP_MS, flushed);
    },
  };
}

function chooseUrl(endpoint: string | undefined, env: NodeJS.ProcessEnv): string {
  const variable = env.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT || env.OTEL_EXPORTER_OTLP_ENDPOINT;
  const url = collectorUrl(endpoint || variable?.replace(/^http:\/\/([^/]+)\/?$/, '$1') || 'localhost:4317');
  if (url) return url;
  throw new ConfigurationError(
    'The OTLP endpoint in the environment is not http://HOST:PORT.\nSet "endpoint" in the tracing configuration.',
  );
}

/**
 * gRPC would send even a call to localhost through `https_proxy`, and the exporter has no option against that. It reads
 * this variable while it opens its channel, which it does within `export`.
 */
function withoutProxy(host: string, send: () => void): void {
  const before = process.env.no_grpc_proxy;
  process.env.no_grpc_proxy = host.replace(/^\[|\]$/g, '');
  try {
    send();
  } finally {
    if (before === undefined) delete process.env.no_grpc_proxy;
    else process.env.no_grpc_proxy = before;
  }
}
