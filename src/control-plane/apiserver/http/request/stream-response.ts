import { timeSlices } from '../../../../lib/async/time-slices.ts';
import { COMPRESS_FROM, gzipStream, withGzipChunker } from '../encoding/gzip.ts';
import { CHUNK_BYTES, Chunker, PAUSE, type Part } from '../transport/chunks.ts';
import type { Exchange, ResponseHeaders } from '../transport/exchange.ts';
import { acceptsGzip, packedHeaders, respondGzip } from './response.ts';

const plainChunker = new Chunker(CHUNK_BYTES);

/**
 * Streams a response with backpressure and time slicing, so that a slow client costs neither memory nor event loop
 * time. Short responses are sent whole, with a Content-Length. If producing a chunk fails, the response is aborted so
 * that the client notices.
 */
export function streamResponse(
  exchange: Exchange,
  status: number,
  headers: ResponseHeaders,
  parts: Iterable<Part>,
): Promise<void> {
  const respond = (chunker: Chunker) => respondInChunks(exchange, status, headers, parts, chunker);
  return acceptsGzip(exchange) ? withGzipChunker(respond) : respond(plainChunker);
}

const beginSlice = () => timeSlices.request.begin();

async function respondInChunks(
  exchange: Exchange,
  status: number,
  headers: ResponseHeaders,
  parts: Iterable<Part>,
  chunker: Chunker,
): Promise<void> {
  const chunks = chunker.chunks(parts, beginSlice);
  let { value: first } = chunks.next();
  for (; first === PAUSE; { value: first } = chunks.next()) await timeSlices.request.next();
  if (!first) return exchange.respond(status, headers, []);
  if (first.length === chunker.size) {
    const all = chain(first, chunks);
    if (chunker === plainChunker) return send(exchange, status, headers, all, chunker);
    return send(exchange, status, packedHeaders(headers), gzipStream(all, chunker));
  }
  if (first.length <= COMPRESS_FROM) return exchange.respond(status, headers, [first]);
  await respondGzip(exchange, status, headers, first);
  chunker.recycle(first);
}

function* chain<T>(first: T, rest: Iterable<T>): Generator<T, void> {
  yield first;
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
