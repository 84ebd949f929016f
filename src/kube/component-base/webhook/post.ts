import { type IncomingMessage, request as plainRequest } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { readBody } from '../../../lib/async/read-body.ts';
import { type HttpResponse, WebhookCallError } from './response.ts';

/** Retries once if a keep-alive connection was already closed, since the server has not read the request. */
export async function postRequest(options: RequestOptions, body: Buffer, maxBytes: number): Promise<HttpResponse> {
  try {
    return await post(options, body, maxBytes);
  } catch (error) {
    if (!(error instanceof StaleConnection)) throw error;
    // The other idle connections are older.
    const idle = typeof options.agent === 'object' ? Object.values(options.agent.freeSockets) : [];
    for (const socket of idle.flat()) socket?.destroy();
    return await post(options, body, maxBytes);
  }
}

class StaleConnection extends Error {}

const closed = new Set(['ECONNRESET', 'EPIPE']);

function post(options: RequestOptions, body: Buffer, maxBytes: number): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const headers = {
      'user-agent': 'kube-apiserver-admission',
      ...options.headers,
      'content-type': 'application/json',
      'content-length': body.length,
      accept: 'application/json, */*',
    };
    const send = options.protocol === 'http:' ? plainRequest : request;
    const sent = send({ ...options, headers }, (answer) => {
      collect(answer, maxBytes).then(resolve, (error) => {
        sent.destroy();
        reject(error);
      });
    });
    sent.on('error', (error: NodeJS.ErrnoException) => {
      reject(sent.reusedSocket && closed.has(error.code ?? '') ? new StaleConnection(error.message) : error);
    });
    sent.end(body);
  });
}

async function collect(answer: IncomingMessage, maxBytes: number): Promise<HttpResponse> {
  const body = await readBody(answer, maxBytes, (message) => new WebhookCallError(message));
  return { status: answer.statusCode ?? 0, headers: answer.headers, body };
}
