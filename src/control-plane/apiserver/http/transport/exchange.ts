import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { Connection } from '../../../../kube/component-base/http/connection.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { UNCOUNTED_BYTES } from '../../in-flight/costs.ts';

/** Lower-case names; a name with several values (Warning) has an array. */
export type ResponseHeaders = Readonly<Record<string, string | readonly string[]>>;

/**
 * A request and its response, over HTTP/1.1 or HTTP/2. Call exactly one of `respond` and `stream`, once. Both do
 * nothing after the client has disconnected.
 */
export interface Exchange {
  readonly method: string;
  /** The raw path and query. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly connection: Connection;
  readonly version: '1.1' | '2';
  /** Set on first use by `auditIdOf`. */
  auditID: string | undefined;
  /** The client disconnected, or the response is complete. */
  readonly closed: boolean;
  /** Aborts if the client disconnects before the response is complete. Created on first use. */
  readonly signal: AbortSignal;
  /** The response status, or 0 before there is one. */
  readonly status: number;
  /** Response body bytes so far. */
  readonly sent: number;
  /** Its memory, until it is closed. The transport counts the body and what the client has not read. */
  readonly claim: Claim;
  /** What the request line and the headers take. */
  readonly headBytes: number;
  /** It waits for the client to send the body or to read the response. */
  readonly isStalled: boolean;
  /**
   * Rejects with a BodyTooLargeError past the limit (bytes), and with ClientGoneError when the body ends early or a
   * response has been sent.
   */
  readBody(limit: number): Promise<Buffer>;
  /** Adds headers to whatever response follows. Call at most once, before responding. */
  addHeaders(headers: ResponseHeaders): void;
  respond(status: number, headers: ResponseHeaders, body: readonly Uint8Array[]): void;
  stream(status: number, headers: ResponseHeaders): ResponseStream;
  /** Aborts the response so that the client can tell that it is incomplete. */
  abort(): void;
  /** Aborts a complete response if the server would have to keep it for a client that does not read. */
  abortIfBlocked(): void;
  /** Calls `listener` once when the exchange ends for any reason; at once if it has ended. */
  onClose(listener: () => void): void;
  /** Present if the client requests a protocol upgrade (HTTP/1.1 only). */
  readonly upgrade?: Upgrade;
}

export interface Upgrade {
  /** The raw connection. */
  readonly socket: Duplex;
  /** What was read past the request. */
  readonly head: Buffer;
  /** Transfers ownership of the connection to the caller. */
  take(): void;
  /** Completes the WebSocket handshake and takes the connection. `protocol` must be one that the client offered. */
  webSocket(protocol: string | undefined, maxMessageBytes?: number): Promise<WebSocket>;
}

/** A response body of unknown length, or too long to hold in memory. */
export interface ResponseStream {
  /** Written bytes that the stream still references. If absent, written chunks must never be modified. */
  readonly queued?: number;
  /**
   * Returns false on backpressure: the chunk is kept, but write no more until `onDrain`. `partial` means that the next
   * chunk belongs to the same WebSocket message.
   */
  write(chunk: Uint8Array, partial?: boolean): boolean;
  /** Set by the writer, and called when it may write again. */
  onDrain: (() => void) | undefined;
  end(): void;
}

export class BodyTooLargeError extends Error {
  override name = 'BodyTooLargeError';
}

export class ClientGoneError extends Error {
  override name = 'ClientGoneError';
}

/** Counts a large response, which may refuse its request instead. The items of a list follow a short first part. */
export function countResponse(claim: Claim, [first]: readonly Uint8Array[]): void {
  if (first && first.length > UNCOUNTED_BYTES) claim.retain(first, claim.limited(first.length));
}

/** Hop-by-hop headers, which HTTP/2 forbids and the server manages itself in HTTP/1.1. */
export const hopByHop: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
  'http2-settings',
  'te',
  'trailer',
]);

let dateText = '';
let dateSecond = 0;

/** The Date header, rendered once a second. */
export function httpDate(): string {
  const now = Date.now();
  const second = Math.floor(now / 1000);
  if (second !== dateSecond) {
    dateSecond = second;
    dateText = new Date(now).toUTCString();
  }
  return dateText;
}
