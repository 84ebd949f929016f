import http2 from 'node:http2';
import { asError } from '../../../lib/errors/is-error.ts';
import { ApiError } from '../../api/machinery/errors.ts';
import type { KubeObject } from '../../api/machinery/resource.ts';
import { isJsonObject, parseExactJson } from '../../schema/json/json.ts';
import type { WatchHandler, WatchSession } from '../client.ts';
import type { RequestStream } from './connection.ts';
import { LineSplitter } from './lines.ts';
import { isStatus, type RequestOptions, type Transport } from './transport.ts';

/** Well above the 3 MiB request limit, because an event can be larger than the request that wrote the object. */
const MAX_EVENT_BYTES = 16 << 20;

export interface WatchRequest extends Pick<RequestOptions, 'editJson'> {
  /** May throw, which ends the watch. */
  readonly path: () => string;
  readonly accept: string;
  readonly userAgent: string;
  /** Replaces the apiVersion and kind of PartialObjectMetadata objects. */
  readonly rename: { readonly apiVersion: string; readonly kind: string } | undefined;
}

/**
 * Streams watch events. The handler runs before more is read, so a slow handler causes backpressure instead of filling
 * memory.
 */
export function runWatch<T extends KubeObject>(
  transport: Transport,
  request: WatchRequest,
  handler: WatchHandler<T>,
): WatchSession {
  const abort = new AbortController();
  let ended = false;
  const end = (error?: Error) => {
    if (ended) return;
    ended = true;
    handler.end(error);
  };

  const line = (bytes: Buffer) => {
    if (ended || bytes.length === 0) return;
    const text = bytes.toString('utf8');
    const event = decode(request.editJson?.(text) ?? text);
    if (event.type === 'ERROR') {
      end(isStatus(event.object) ? new ApiError(event.object) : new Error('the watch ended with an unknown error'));
      abort.abort();
      return;
    }
    // The object's type is not validated, as in HttpResourceClient.
    const object = (event.type === 'BOOKMARK' ? withoutEmptyFields(event.object) : event.object) as T;
    const renamed = request.rename ? { ...object, ...request.rename } : object;
    handler.event(event.type, renamed);
  };

  const listen = (stream: RequestStream) => {
    const splitter = new LineSplitter(MAX_EVENT_BYTES);
    stream.on('data', (chunk: Buffer) => {
      try {
        splitter.push(chunk, line);
      } catch (error) {
        end(asError(error));
        stream.close(http2.constants.NGHTTP2_CANCEL);
      }
    });
    stream.once('end', () => {
      if (stream.rstCode === 0 && !stream.aborted) end();
    });
    stream.once('error', end);
    stream.once('close', () => end(new Error('the connection was closed')));
  };
  const run = async () => {
    const { accept, userAgent } = request;
    await transport.open({ method: 'GET', path: request.path(), accept, userAgent, signal: abort.signal }, listen);
  };
  run().catch((error: unknown) => end(asError(error)));

  return {
    stop() {
      end();
      abort.abort();
    },
  };
}

/** A bookmark of a built-in kind has Go's zero values, such as `containers: null`. */
const withoutEmptyFields = (bookmark: unknown): unknown =>
  isJsonObject(bookmark)
    ? { kind: bookmark.kind, apiVersion: bookmark.apiVersion, metadata: bookmark.metadata }
    : bookmark;

type Decoded = { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR'; readonly object: unknown };

function decode(text: string): Decoded {
  const value: unknown = parseExactJson(text);
  if (typeof value === 'object' && value !== null && 'type' in value && 'object' in value) {
    const { type, object } = value;
    switch (type) {
      case 'ADDED':
      case 'MODIFIED':
      case 'DELETED':
      case 'BOOKMARK':
      case 'ERROR':
        return { type, object };
    }
  }
  throw new Error('the server sent an invalid watch event');
}
