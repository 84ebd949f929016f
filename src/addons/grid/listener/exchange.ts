import type { IncomingMessage, ServerResponse } from 'node:http';
import { reportWrite } from '../../../lib/memory/heap-tuner.ts';
import type { Xml } from '../boinc/xml.ts';

const MAX_TEXT_BYTES = 4096;

/** An error whose message may be sent to the client. BOINC retries after a 5xx and gives a transfer up after a 4xx. */
export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export function send({ request, response }: Exchange, status: number, body: string, type = 'text/plain'): void {
  response.writeHead(status, {
    'content-type': `${type}; charset=utf-8`,
    'content-length': Buffer.byteLength(body),
    'x-content-type-options': 'nosniff',
    // Keeping the connection would mean reading the rest of a refused body.
    ...(request.method !== 'GET' && !request.complete && { connection: 'close' }),
  });
  response.end(body);
}

export const sendXml = (exchange: Exchange, { markup }: Xml): void => send(exchange, 200, markup, 'text/xml');

/** Sends a reply without ending it. A client acts only on one that has ended, so destroying the response withdraws it. */
export function beginXml({ response }: Exchange, { markup }: Xml): void {
  response.writeHead(200, {
    'content-type': 'text/xml; charset=utf-8',
    'x-content-type-options': 'nosniff',
    // Tells nginx to pass the reply on as it comes.
    'x-accel-buffering': 'no',
  });
  response.write(markup);
}

/** The request's body. Leaving the loop early keeps the connection, so that an error can still be sent. */
export async function* bodyOf({ request }: Exchange, maxBytes: number): AsyncIterable<Buffer> {
  const chunks: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  let total = 0;
  for await (const chunk of chunks) {
    total += chunk.length;
    // These requests bypass the store, whose writes otherwise start the heap tuner.
    reportWrite(chunk.length, true);
    if (total > maxBytes) throw new HttpError(413, `the request is larger than ${maxBytes} bytes`);
    yield chunk;
  }
}

/** A pod's short report. */
export async function textOf(exchange: Exchange): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of bodyOf(exchange, MAX_TEXT_BYTES)) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
