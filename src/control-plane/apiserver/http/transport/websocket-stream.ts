import type { WebSocket } from 'ws';
import { errors } from '../../../../kube/api/machinery/errors.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { CHUNK_BYTES } from './chunks.ts';
import type { Exchange, ResponseHeaders, ResponseStream } from './exchange.ts';

/** The message encoding. base64 is for clients that support only text. */
type Encoding = 'text' | 'binary' | 'base64';

/** Encodings by subprotocol; "" if the client requests none. */
export type Subprotocols = ReadonlyMap<string, Encoding>;

/** For JSON watches, which ignore the subprotocol. */
export const watchProtocols: Subprotocols = new Map([['', 'text']]);

/** For logs. */
export const byteProtocols: Subprotocols = new Map([
  ['', 'binary'],
  ['binary.k8s.io', 'binary'],
  ['base64.binary.k8s.io', 'base64'],
]);

/**
 * Opens a streaming response: one message per chunk over a WebSocket, otherwise a plain body. Rejects with ApiError if
 * none of the client's subprotocols is supported.
 */
export async function openStream(
  exchange: Exchange,
  headers: ResponseHeaders,
  protocols: Subprotocols,
): Promise<ResponseStream> {
  const { upgrade } = exchange;
  if (!upgrade || exchange.headers.upgrade?.toLowerCase() !== 'websocket') return exchange.stream(200, headers);
  const asked = (exchange.headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  const chosen = protocols.size === 1 ? '' : asked.find((name) => protocols.has(name));
  if (chosen === undefined) {
    throw errors.badRequest(`supported WebSocket subprotocols: ${[...protocols.keys()].join(', ')}`);
  }
  const encoding = protocols.get(chosen) ?? 'binary';
  const socket = await upgrade.webSocket(chosen || undefined);
  // Binary protocols start with an empty message, which signals that the stream is open.
  if (encoding !== 'text') socket.send(Buffer.alloc(0));
  return new WebSocketStream(socket, encoding, exchange.claim);
}

class WebSocketStream implements ResponseStream {
  readonly #socket: WebSocket;
  readonly #encoding: Encoding;
  readonly #claim: Claim;
  #behind = false;
  onDrain: (() => void) | undefined;

  constructor(socket: WebSocket, encoding: Encoding, claim: Claim) {
    this.#claim = claim;
    this.#socket = socket;
    this.#encoding = encoding;
    // Closing the socket also ends the exchange.
    socket.on('error', () => socket.terminate());
  }

  write(chunk: Uint8Array, partial = false): boolean {
    const socket = this.#socket;
    if (socket.readyState !== socket.OPEN) return true;
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const data = this.#encoding === 'base64' ? bytes.toString('base64') : bytes;
    socket.send(data, { binary: this.#encoding === 'binary', fin: !partial }, () => {
      if (!this.#behind || socket.bufferedAmount >= CHUNK_BYTES) return;
      this.#behind = false;
      this.#claim.setBuffered(0);
      this.onDrain?.();
    });
    this.#behind = socket.bufferedAmount >= CHUNK_BYTES;
    // TLS holds a copy.
    if (this.#behind) this.#claim.setBuffered(2 * socket.bufferedAmount);
    return !this.#behind;
  }

  end(): void {
    this.#socket.close(1000);
  }
}
