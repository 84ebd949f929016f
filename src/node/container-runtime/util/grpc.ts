import {
  type ChannelOptions,
  Client,
  credentials,
  status as grpcStatus,
  Metadata,
  type MethodDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import type { Methods } from '../../../lib/proto.ts';
import { RpcError } from './rpc-error.ts';

/** Opens a channel to a Unix socket. Connects lazily and reconnects. */
export function openChannel(socket: string, options: ChannelOptions = {}): Client {
  return new Client(`unix:${socket}`, credentials.createInsecure(), {
    'grpc.max_receive_message_length': 64 * 1024 * 1024,
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.min_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 1_000,
    'grpc.default_authority': 'localhost',
    'grpc.enable_retries': 0,
    // Nothing serves these statistics, and they are updated for each call and message.
    'grpc.enable_channelz': 0,
    ...options,
  });
}

/** For calls to containerd's own services: selects the namespace of its CRI plugin. */
export function containerdNamespace(): Metadata {
  const metadata = new Metadata();
  metadata.set('containerd-namespace', 'k8s.io');
  return metadata;
}

/** Rejects with RpcError. `R` is not checked against the service's schema. */
export function callUnary<R>(
  channel: Client,
  service: Methods,
  name: string,
  request: object,
  timeoutMs: number,
  metadata = new Metadata(),
  signal?: AbortSignal,
): Promise<R> {
  const method = service[name] as MethodDefinition<object, object>;
  return new Promise((resolve, reject) => {
    const call = channel.makeUnaryRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      metadata,
      { deadline: Date.now() + timeoutMs },
      (error: ServiceError | null, answer?: object) => (error ? reject(rpcError(error)) : resolve(answer as R)),
    );
    signal?.addEventListener('abort', () => call.cancel(), { once: true });
  });
}

const codeNames = new Map(
  Object.entries(grpcStatus)
    .filter(([, v]) => typeof v === 'number')
    .map(([name, code]) => [code as number, goName(name)]),
);

/** NOT_FOUND -> NotFound, OK -> OK. */
function goName(name: string): string {
  if (name === 'CANCELLED') return 'Canceled';
  return name === 'OK'
    ? name
    : name
        .toLowerCase()
        .split('_')
        .map((w) => w.charAt(0).toUpperCase() + w.slice(1))
        .join('');
}

function rpcError(error: ServiceError): RpcError {
  // grpc-js appends this to a connection error even without a note.
  const message = (error.details || error.message).replace(/ Resolution note: $/, '');
  return new RpcError(codeNames.get(error.code) ?? 'Unknown', message);
}

/** For a log line: errors of the runtime and of plugins need no stack trace. */
export const logFieldsOf = (error: unknown): object =>
  error instanceof RpcError ? { why: error.rpcMessage } : { err: error };
