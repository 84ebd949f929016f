import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { Limits } from '../../../kube/component-base/http/limits.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { type Cell, type Distribution, exponential, labelText, Registry } from '../../../lib/metrics.ts';
import { Entry } from '../cache/entry.ts';
import { readSelectors } from '../cache/selection.ts';
import type {
  ApiCore,
  CoreWatch,
  CoreWatchSink,
  ServedResource,
  Stored,
  Target,
  WatchEventType,
  WatchParameters,
} from '../interfaces/core.ts';
import { wholeBookmark } from './encoding/bookmark.ts';
import { NEWLINE, partialMetadata } from './encoding/encode.ts';
import type { Representation } from './encoding/negotiate.ts';
import { protobufError, protobufFrame } from './encoding/protobuf.ts';
import { type IncludeObject, includeObject, objectTable } from './encoding/table.ts';
import type { Request } from './request/request.ts';
import { commonHeaders, warningHeader } from './request/response.ts';
import { Backpressure } from './request/stream-response.ts';
import { CHUNK_BYTES, joinParts } from './transport/chunks.ts';
import type { ResponseStream } from './transport/exchange.ts';
import { FrameWriter } from './transport/frame-writer.ts';
import { openStream, watchProtocols } from './transport/websocket-stream.ts';

export interface WatchServices {
  readonly core: ApiCore;
  readonly clock: Clock;
  readonly limits: Limits;
  readonly frames: WatchFrames;
  /** Callbacks that end long-running requests when the server closes. */
  readonly endless: Set<() => void>;
}

/**
 * Encodes watch events. An event reaches all its watchers in one turn, so caching the last frame per representation
 * lets them share it.
 */
export class WatchFrames {
  readonly metrics: WatchMetrics;
  readonly #last = new WeakMap<ServedResource, Map<Representation, LastFrame>>();

  constructor(registry = new Registry()) {
    this.metrics = new WatchMetrics(registry);
  }

  of(resource: ServedResource, rep: Representation): LastFrame {
    const byRepresentation = this.#last.get(resource) ?? new Map<Representation, LastFrame>();
    const last = byRepresentation.get(rep) ?? new LastFrame(resource, rep);
    byRepresentation.set(rep, last);
    this.#last.set(resource, byRepresentation);
    return last;
  }
}

interface EventCounts {
  readonly events: Cell;
  readonly bytes: Distribution;
}

/** kube-apiserver's buckets, in bytes. */
const sizeBounds = exponential(1024, 2, 8);
/** In seconds. */
const listBounds = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 2, 4, 6, 8, 10, 15, 20, 30, 45, 60];

/** kube-apiserver's watch metrics. */
class WatchMetrics {
  readonly #registry: Registry;
  readonly #counts = new WeakMap<ServedResource, EventCounts>();

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  of(resource: ServedResource): EventCounts {
    const found = this.#counts.get(resource);
    if (found) return found;
    const { group, version, data } = resource;
    const labels = labelText({ group, resource: data.resource, version });
    const events = this.#registry.counter('apiserver_watch_events_total', '[ALPHA] Watch events sent.');
    const bytes = this.#registry.histogram(
      'apiserver_watch_events_sizes',
      '[ALPHA] Sizes of watch events in bytes.',
      sizeBounds,
    );
    const counts = { events: events.of(labels), bytes: bytes.of(labels) };
    this.#counts.set(resource, counts);
    return counts;
  }

  /** Records that a watch has sent its initial events. */
  listed({ resource, namespace }: Target, single: boolean, seconds: number): void {
    const { group, version, data } = resource;
    const scope = single ? 'resource' : namespace === '' ? 'cluster' : 'namespace';
    this.#registry
      .histogram(
        'apiserver_watch_list_duration_seconds',
        '[BETA] Time to send the initial events of a watch list, in seconds.',
        listBounds,
      )
      .observe(labelText({ group, resource: data.resource, scope, version }), seconds);
  }
}

/** From this many watches with this many initial events each, as when all nodes list the Services. */
const CROWD = 4;
const MANY_INITIAL_EVENTS = 256;

/** The queue's item for an initial event, whose object is in the cache. */
const QUEUED_EVENT_BYTES = 80;
const NO_FRAME = Buffer.alloc(0);

class LastFrame {
  readonly #resource: ServedResource;
  readonly #rep: Representation;
  #type: WatchEventType | undefined;
  #stored: Stored | undefined;
  #frame: Buffer = NO_FRAME;
  #release: NodeJS.Immediate | undefined;
  /** Watches that start at different times share the large frames of their initial events, and a crowd shares all. */
  readonly #added = new WeakMap<Stored, WeakRef<Buffer>>();
  /** The number of watches that are sending many initial events. */
  listing = 0;

  constructor(resource: ServedResource, rep: Representation) {
    this.#resource = resource;
    this.#rep = rep;
  }

  frame(type: WatchEventType, stored: Stored, listed: boolean): Buffer {
    if (stored !== this.#stored || type !== this.#type) {
      const shown = type === 'BOOKMARK' && this.#rep.as === '' ? wholeBookmark(this.#resource, stored) : stored;
      const shared = type === 'ADDED' ? this.#added.get(stored)?.deref() : undefined;
      this.#frame = shared ?? eventFrame(this.#resource, this.#rep, type, shown, listed);
      const isWorthSharing = this.#frame.length > CHUNK_BYTES || (listed && this.listing >= CROWD);
      if (type === 'ADDED' && !shared && isWorthSharing) this.#added.set(stored, new WeakRef(this.#frame));
      this.#stored = stored;
      this.#type = type;
      this.#release ??= setImmediate(this.#releasePooled);
    }
    return this.#frame;
  }

  /** A small frame would keep a block of Node's pool alive for each quiet resource. */
  readonly #releasePooled = (): void => {
    this.#release = undefined;
    if (this.#frame.length === this.#frame.buffer.byteLength) return;
    this.#frame = NO_FRAME;
    this.#stored = undefined;
  };
}

/** The initial-events-end bookmark is useless without its annotation. */
const isInitialEventsEnd = ({ object }: Stored): boolean =>
  object.metadata.annotations?.['k8s.io/initial-events-end'] !== undefined;

const END = Buffer.from('}\n');
const starts: Readonly<Record<WatchEventType | 'ERROR', Buffer>> = {
  ADDED: Buffer.from('{"type":"ADDED","object":'),
  MODIFIED: Buffer.from('{"type":"MODIFIED","object":'),
  DELETED: Buffer.from('{"type":"DELETED","object":'),
  BOOKMARK: Buffer.from('{"type":"BOOKMARK","object":'),
  ERROR: Buffer.from('{"type":"ERROR","object":'),
};

function jsonFrame(type: WatchEventType | 'ERROR', object: Buffer): Buffer {
  return Buffer.concat([starts[type], object, END]);
}

function eventFrame(
  resource: ServedResource,
  rep: Representation,
  type: WatchEventType,
  stored: Stored,
  listed: boolean,
): Buffer {
  if (rep.mediaType === 'application/vnd.kubernetes.protobuf')
    return protobufFrame(resource, rep, type, stored, listed);
  return jsonFrame(type, rep.as === '' ? stored.json : joinParts(partialMetadata(resource, stored, rep.metaVersion)));
}

/** https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes */
export async function serveWatch(
  services: WatchServices,
  request: Request,
  at: Target,
  options: WatchParameters,
  rep: Representation,
): Promise<void> {
  const { exchange } = request;
  const { resource } = at;
  /** Why the watch ended before the headers were sent. */
  let earlyError: Error | undefined;
  let stream: ResponseStream | undefined;
  let ended = false;
  let columnsSent = false;
  let include: IncludeObject = 'Metadata';
  const last = services.frames.of(resource, rep);
  const counts = services.frames.metrics.of(resource);
  // No other client asks for a node's selection, so keeping its encodings would only cost memory.
  const isCommon = !readSelectors(options).fields.exact('spec.nodeName');

  const encode =
    rep.as === 'Table'
      ? (type: WatchEventType, stored: Stored): Buffer => {
          const shown = type === 'BOOKMARK' ? wholeBookmark(resource, stored, include === 'Object') : stored;
          const tableOptions = {
            include: include === 'None' && isInitialEventsEnd(shown) ? 'Metadata' : include,
            version: rep.metaVersion,
            now: services.clock.now(),
          };
          const body = objectTable(resource, shown, tableOptions, !columnsSent);
          columnsSent = true;
          return jsonFrame(type, body.subarray(0, body.length - NEWLINE.length));
        }
      : (type: WatchEventType, stored: Stored): Buffer =>
          last.frame(type, stored, isCommon && initial > 0 && type === 'ADDED');
  const frame = (type: WatchEventType, stored: Stored): Buffer => {
    const bytes = encode(type, stored);
    counts.events.value++;
    counts.bytes.observe(bytes.length);
    return bytes;
  };

  /** The initial events that are still queued. They are sent in slices, between which other requests are served. */
  let initial = 0;
  let sliceBytes = 0;
  let full = false;
  const flow = new Backpressure(exchange);
  const finish = () => {
    ended = true;
    stream?.end();
    flow.open();
  };
  const sink: CoreWatchSink = {
    startsPaused: true,
    event(type, stored) {
      if (ended || !stream) return;
      // An event is not a list, so Kubernetes ends the watch at the first one.
      if (rep.as === 'PartialObjectMetadataList') {
        finish();
        session?.stop();
        return;
      }
      const bytes = frame(type, stored);
      full = !stream.write(bytes);
      if (initial > 0) initial--;
      // A short row may have required parsing a large object.
      sliceBytes += initial > 0 && stored instanceof Entry ? Math.max(bytes.length, stored.bytes / 4) : bytes.length;
      if (full || (initial > 0 && sliceBytes >= CHUNK_BYTES)) session?.pause();
    },
    end(error) {
      if (ended) return;
      if (!stream) earlyError = error;
      else if (error) stream.write(errorFrame(error, rep));
      finish();
    },
  };
  let session: CoreWatch | undefined;
  try {
    session = await services.core.watch(request, at, options, sink);
  } catch (error) {
    // With sendInitialEvents, a revision that is too new is reported as an ERROR event after the headers.
    if (!options.sendInitialEvents || !(error instanceof ApiError) || error.reason !== 'Timeout') throw error;
    earlyError = error;
    ended = true;
  }
  try {
    if (rep.as === 'Table') include = includeObject(request.query);
  } catch (error) {
    session?.stop();
    throw error;
  }
  const mediaType = rep.mediaType === 'application/json' ? rep.mediaType : `${rep.mediaType};stream=watch`;
  const headers = commonHeaders(exchange, mediaType);
  if (request.warnings.length > 0) headers.warning = warningHeader(request.warnings);
  const { claim } = exchange;
  const initialBytes = claim.limited((session?.queued ?? 0) * QUEUED_EVENT_BYTES);
  claim.addOverhead(initialBytes);
  if (claim.isClosed) return session?.stop();
  stream = new FrameWriter(exchange, await openStream(exchange, headers, watchProtocols));
  // A watch that ends between two events is resumed without a new list.
  claim.onEvicted = () => {
    finish();
    session?.stop();
    exchange.abortIfBlocked();
  };
  stream.onDrain = () => {
    full = false;
    if (initial > 0) flow.open();
    else session?.resume();
  };
  services.endless.add(finish);
  exchange.onClose(() => {
    ended = true;
    services.endless.delete(finish);
    session?.stop();
  });
  if (ended) {
    if (earlyError) stream.write(errorFrame(earlyError, rep));
    finish();
    return;
  }
  initial = session?.queued ?? 0;
  const listing = initial >= MANY_INITIAL_EVENTS ? 1 : 0;
  last.listing += listing;
  try {
    session?.resume();
    while (initial > 0) {
      if (full && !ended) {
        // The watch still holds its seats, and its own timeout waits for the queue to drain.
        const stall = services.clock.after(services.limits.requestTimeoutMs, () => exchange.abort());
        await flow.opened();
        stall.stop();
      } else await timeSlices.request.next();
      if (ended) return;
      sliceBytes = 0;
      timeSlices.request.chunksSent++;
      session?.resume();
    }
  } finally {
    last.listing -= listing;
    claim.addOverhead(-initialBytes);
  }
  if (options.sendInitialEvents) {
    services.frames.metrics.listed(at, request.info.name !== '', request.timing.seconds);
  }
}

function errorFrame(error: Error, rep: Representation): Buffer {
  const status = (error instanceof ApiError ? error : errors.internal(error.message)).status;
  if (rep.mediaType === 'application/vnd.kubernetes.protobuf') return protobufError(status);
  return jsonFrame('ERROR', Buffer.from(JSON.stringify(status)));
}
