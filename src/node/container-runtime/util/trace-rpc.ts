import type { Metadata } from '@grpc/grpc-js';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { RpcError } from './rpc-error.ts';

/** Makes a call to `path`, "/SERVICE/METHOD", in a client span, and adds the span's context to its `metadata`. */
export async function traceRpc<R>(
  tracer: Tracer,
  path: string,
  metadata: Metadata,
  send: () => Promise<R>,
): Promise<R> {
  const method = path.slice(1);
  const span = tracer.client(method, { 'rpc.system.name': 'grpc', 'rpc.method': method });
  for (const [name, value] of Object.entries(span.headers())) metadata.set(name, value);
  let code = 'OK';
  try {
    return await send();
  } catch (error) {
    code = error instanceof RpcError ? error.code : 'Unknown';
    throw error;
  } finally {
    span.set({ 'rpc.response.status_code': code });
    span.end(code !== 'OK');
  }
}
