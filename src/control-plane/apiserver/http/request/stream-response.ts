import { timeSlices } from '../../../../lib/async/time-slices.ts';
import { gzipChunker, gzipStream } from '../encoding/gzip.ts';
import { CHUNK_BYTES, Chunker, PAUSE, type Part } from '../transport/chunks.ts';
import type { Exchange, ResponseHeaders } from '../transport/exchange.ts';
import { acceptsGzip, packedHeaders } from './response.ts';

const plainChunker = new Chunker(CHUNK_BYTES);

/**
 * Streams a response with backpressure and time slicing, so that a slow client costs neither memory nor event loop
 * time. Short responses are sent whole, with a Content-Length. If producing a chunk fails, the response is aborted so
 * that the client notices.
 */
export async function streamResponse(
  exchange: Exchange,
  status: number,
  headers: ResponseHeaders,
  parts: Iterable<Part>,
): Promise<void> {
  const packing = acceptsGzip(exchange);
  const chunks = (packing ? gzipChunker : plainChunker).chunks(parts);
  const next = async () => {
    let { value } = chunks.next();
    for (; value === PAUSE; { value } = chunks.next()) await timeSlices.request.next();
    return value;
  };
  const first = await next();
  if (first && first.length >= CHUNK_BYTES) await timeSlices.request.next();
  const second = await next();
  if (!first || !second) return exchange.respond(status, headers, first ? [first] : []);
  const all = chain([first, second], chunks);
  if (packing) return send(exchange, status, packedHeaders(headers), gzipStream(all));
  return send(exchange, status, headers, all, plainChunker);
}

function* chain<T>(start: readonly T[], rest: Iterable<T>): Generator<T, void> {
  yield* start;
  yield* rest;
}

async function send(
  exchange: Exchange,
  status: number,
  headers: ResponseHeaders,
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  chunker?: Chunker,
): Promise<void> {
  if (exchange.method === 'HEAD') return exchange.respond(status, headers, []);
  const stream = exchange.stream(status, headers);
  // A write is done by now, and the client decides how long the rest takes.
  exchange.claim.finishWork();
  const flow = new Backpressure(exchange);
  stream.onDrain = flow.open;
  let sinceTurn = 0;
  try {
    for await (const piece of pieces) {
      if (piece === PAUSE) {
        await timeSlices.request.next();
        continue;
      }
      timeSlices.request.chunksSent++;
      if (!stream.write(piece)) await flow.opened();
      if (exchange.closed) return;
      if (stream.queued === 0) chunker?.recycle(piece);
      sinceTurn += piece.length;
      if (sinceTurn < CHUNK_BYTES) continue;
      sinceTurn = 0;
      await timeSlices.request.next();
    }
  } catch (error) {
    exchange.abort();
    throw error;
  }
  stream.end();
}

/** Waits until the stream drains or the client disconnects. */
export class Backpressure {
  #wake: (() => void) | undefined;
  readonly #exchange: Exchange;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
    exchange.onClose(this.open);
  }

  opened(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#exchange.closed) resolve();
      else this.#wake = resolve;
    });
  }

  readonly open = (): void => {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  };
}
