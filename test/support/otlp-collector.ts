/** Receives OTLP traces over gRPC. https://opentelemetry.io/docs/specs/otlp/ */
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { loadProto } from '../../src/lib/proto.ts';
import { unary } from '../../src/node/kubelet/plugins/socket-server.ts';

const PACKAGE = 'opentelemetry.proto.collector.trace.v1';
/** The fields that tests read. Integers are decoded as text. */
const PROTO = `
  service TraceService { rpc Export(Request) returns (Response); }
  message Response {}
  message Request { repeated Batch batches = 1; }
  message Batch { Resource resource = 1; repeated Scope scopes = 2; }
  message Resource { repeated Attribute attributes = 1; }
  message Scope { repeated Span spans = 2; }
  message Attribute { string key = 1; Value value = 2; }
  message Value { string text = 1; int64 integer = 3; }
  message Link { bytes trace_id = 1; }
  message Status { int32 code = 3; }
  message Span {
    bytes trace_id = 1; bytes id = 2; bytes parent_id = 4; string name = 5;
    repeated Attribute attributes = 9; repeated Link links = 13; Status status = 15;
  }`;

type Attributes = readonly { key: string; value: { text: string; integer: string } }[];

interface WireSpan extends Record<'traceId' | 'id' | 'parentId', Uint8Array> {
  readonly name: string;
  readonly attributes: Attributes;
  readonly links: readonly { traceId: Uint8Array }[];
  readonly status: { code: number } | null;
}

interface WireRequest {
  readonly batches: readonly { resource: { attributes: Attributes }; scopes: readonly { spans: WireSpan[] }[] }[];
}

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const recordOf = (attributes: Attributes) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, value.text || Number(value.integer) || '']));

const spanOf = (span: WireSpan, resource: Attributes) => ({
  name: span.name,
  traceId: hex(span.traceId),
  id: hex(span.id),
  parentId: hex(span.parentId),
  links: span.links.map(({ traceId }) => hex(traceId)),
  hasFailed: span.status?.code === 2,
  attributes: recordOf(span.attributes),
  resource: recordOf(resource),
});

export type CollectedSpan = ReturnType<typeof spanOf>;

/** `address` is "HOST:PORT" or "unix://PATH". */
export async function startCollector(address = '127.0.0.1:0') {
  const spans: CollectedSpan[] = [];
  const server = new Server();
  server.addService(loadProto(PACKAGE, PROTO).service(`${PACKAGE}.TraceService`), {
    Export: unary(({ batches }: WireRequest) => {
      for (const { resource, scopes } of batches)
        spans.push(...scopes.flatMap((scope) => scope.spans).map((span) => spanOf(span, resource.attributes)));
      return {};
    }),
  });
  const port = await promisify(server.bindAsync.bind(server))(address, ServerCredentials.createInsecure());
  return { spans, endpoint: address.replace(/:0$/, `:${port}`), [Symbol.dispose]: () => server.forceShutdown() };
}

/** The header of a caller that samples. */
export const sampledBy = (traceId: string) => ({ traceparent: `00-${traceId}-00f067aa0ba902b7-01` });
