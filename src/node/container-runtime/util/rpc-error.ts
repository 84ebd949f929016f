// Apart from grpc.ts, so that simulated nodes do not load the gRPC library.
import { messageOf } from '../../../lib/errors/message-of.ts';

/** A failed gRPC call. `message` is the status message. */
export class RpcError extends Error {
  /** A gRPC code's name: "NotFound", "Unavailable", "DeadlineExceeded", ... */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.name = 'RpcError';
    this.code = code;
  }

  /** In grpc-go's format, as in Kubernetes events: `rpc error: code = NotFound desc = ...`. */
  get rpcMessage(): string {
    return `rpc error: code = ${this.code} desc = ${this.message}`;
  }
}

/** An error's message for an event or a status. */
export function rpcMessage(error: unknown): string {
  if (error instanceof RpcError) return error.rpcMessage;
  return messageOf(error);
}

/** Whether a call did not reach the runtime, or got no response. */
export const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError && (error.code === 'Unavailable' || error.code === 'DeadlineExceeded');
