// One operation on a node's volume, over a WebSocket. Binary messages are data; text messages are `Control` as JSON.

import { on } from 'node:events';
import { Readable } from 'node:stream';
import type { WebSocket } from 'ws';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { reportRelayed } from '../../../lib/memory/process-memory.ts';
import { zeroMask } from '../../../lib/net/websocket-mask.ts';
import { inChunksOf } from './byte-reader.ts';

const CHUNK_BYTES = 2 ** 18;
export const socketOptions = { maxPayload: CHUNK_BYTES, perMessageDeflate: false, generateMask: zeroMask };
/** The node sends an empty message this often, because an operation may be silent for a long time. */
export const HEARTBEAT_MS = 5000;

/** `result` and `error` end what a side sends. A connection that ends without either has failed. */
export interface Control {
  readonly warning?: string;
  readonly result?: JsonObject;
  readonly error?: string;
}

const BURST_MS = 4;

/**
 * Joins the chunks that follow each other closely, because each message costs CPU in the tunnel. With restic's output
 * paced in chunks of 16 KiB, relaying 32 MiB over TLS took 1.5 s of CPU in place of 2.0 s. A relay that lags behind
 * restic gains nothing. The clock is the real one, because a fake one would stall the transfer.
 */
async function* inBursts(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  for await (const burst of Readable.from(chunks, { objectMode: false, highWaterMark: CHUNK_BYTES })) {
    yield burst;
    if (burst.length < CHUNK_BYTES) await realClock.sleep(BURST_MS);
  }
}

export class Channel {
  readonly #socket: WebSocket;
  readonly #messages: AsyncIterator<unknown[]>;

  constructor(socket: WebSocket) {
    this.#socket = socket.on('error', () => {}); // 'close' follows
    this.#messages = on(socket, 'message', { close: ['close'], highWaterMark: 16 });
  }

  send(message: Buffer | Control): Promise<void> {
    const data = Buffer.isBuffer(message) ? message : JSON.stringify(message);
    reportRelayed(data.length);
    return new Promise((resolve, reject) => this.#socket.send(data, (error) => (error ? reject(error) : resolve())));
  }

  /** `isInteractive`: the peer may wait for what there is so far, so it is not held back until a message is full. */
  async sendData(chunks: AsyncIterable<Buffer>, { isInteractive = false } = {}): Promise<void> {
    for await (const chunk of isInteractive ? inBursts(chunks) : inChunksOf(CHUNK_BYTES, chunks))
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES) await this.send(chunk.subarray(at, at + CHUNK_BYTES));
  }

  /** The first message of an operation. It is not in the URL, because those are logged. */
  async request(): Promise<unknown> {
    const first = await this.next();
    return Buffer.isBuffer(first) ? undefined : first.result;
  }

  /** The peer's data, up to its `result`. */
  async *data(): AsyncIterable<Buffer> {
    for (;;) {
      const message = await this.next();
      if (Buffer.isBuffer(message)) yield message;
      else if (message.result) return;
    }
  }

  async next(): Promise<Buffer | Control> {
    const { done, value } = await this.#messages.next();
    if (done) throw new Error('the connection was lost');
    const [data, isBinary] = value;
    if (isBinary && Buffer.isBuffer(data)) {
      reportRelayed(data.length);
      return data;
    }
    const control: unknown = jsonParse(String(data));
    if (!isJsonObject(control)) throw new Error('the peer sent an invalid message');
    const [warning, error] = [control.warning, control.error].map((one) => (typeof one === 'string' ? one : undefined));
    return { warning, error, result: isJsonObject(control.result) ? control.result : undefined };
  }

  /** Reads on, so that a peer that is still sending gets the last message. */
  async close(): Promise<void> {
    await this.#messages.return?.();
    this.#socket.resume();
    this.#socket.close();
  }
}
