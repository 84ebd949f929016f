import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import { WebSocket } from 'ws';
import type { ClientConfig } from '../../../kube/client/http/config.ts';
import { serverAgent } from '../../../kube/client/http/http1.ts';
import { identityHeaders } from '../../../kube/client/http/identity.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { strings, validate } from '../../../lib/validate.ts';
import { ALL_VOLUMES } from '../images/volume-directory.ts';
import { Channel, HEARTBEAT_MS, socketOptions } from './channel.ts';
import type { VolumeDetails } from './inspect.ts';

const SILENCE_MS = 12 * HEARTBEAT_MS;
const CONNECT_MS = 30_000;

/** A failure on a node, or on the way there. The message names the node. */
export class NodeError extends Error {
  override readonly name = 'NodeError';
}

export interface NodeAccess {
  readonly config: ClientConfig;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

/** A scratch directory on a node. The node deletes it when the connection ends, so a killed command leaves nothing. */
export interface Workspace extends AsyncDisposable {
  readonly id: string;
  isOpen(): boolean;
}

interface CallOptions {
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: AsyncIterable<Buffer>;
  readonly warn?: (text: string) => void;
  /** The first message of an operation in which both sides send data. */
  readonly request?: JsonObject;
}

const optionalText = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);
const unlessUnknown = (error: unknown) =>
  /unknown operation/.test(messageOf(error)) ? undefined : Promise.reject(error);

/** The volumes of a node, reached through the API server's node proxy, and so also behind NAT. See `../serve.ts`. */
export class NodeVolumes {
  readonly node: string;
  readonly #access: NodeAccess;

  constructor(access: NodeAccess, node: string) {
    this.#access = access;
    this.node = node;
  }

  /** `user`: what has the volume open. */
  async stat(name: string): Promise<{ readonly exists: boolean; readonly user: string | undefined }> {
    const { exists, user } = await this.#result('stat', name);
    return { exists: exists === true, user: optionalText(user) };
  }

  /** `wanted`: the ID of data to look for. */
  async inspect(name: string, wanted = ''): Promise<VolumeDetails> {
    const { exists, isEmpty, id, found, room } = await this.#result('stat', name, { query: { id: wanted } });
    return {
      exists: exists === true,
      isEmpty: isEmpty === true,
      id: optionalText(id),
      found: optionalText(found),
      room: typeof room === 'number' ? room : undefined,
    };
  }

  async room(): Promise<number | undefined> {
    return (await this.inspect(ALL_VOLUMES)).room;
  }

  /** The names in the node's directory. Undefined for an agent of an earlier release. */
  async list(): Promise<string[] | undefined> {
    const answer = await this.#result('list', ALL_VOLUMES).catch(unlessUnknown);
    return answer && validate(v.object({ names: strings }), answer).names;
  }

  /** Whether both nodes keep their volumes in the same directory. */
  async sharesDirectoryWith(other: NodeVolumes, name: string): Promise<boolean> {
    const { mark } = await other.#result('mark', name);
    return (await this.#result('shares', name, { query: { mark: String(mark) } })).shares === true;
  }

  async digest(name: string): Promise<string> {
    return String((await this.#result('digest', name)).digest);
  }

  /** `omit` gets the files that the data lacks. With a capture's workspace as `captured`, it gives what was copied there. */
  async *export(
    name: string,
    warn: (text: string) => void,
    omit = warn,
    query?: { live?: string; captured?: string },
  ): AsyncIterable<Buffer> {
    const omitted = optionalText((yield* this.#call('export', name, { warn, query })).omitted);
    if (omitted) omit(omitted);
  }

  /** Returns where the node keeps the data that this replaced, if any. */
  async import(
    name: string,
    body: AsyncIterable<Buffer>,
    digest?: string,
    workspace?: string,
  ): Promise<string | undefined> {
    const query = { ...(digest && { digest }), ...(workspace && { workspace }) };
    return optionalText((await this.#result('import', name, { body, query })).kept);
  }

  /** Applies the changes that a capture made of `source` to the directory that is staged as `name`. */
  async addChanges(
    name: string,
    body: AsyncIterable<Buffer>,
    query: { workspace: string; source: string },
  ): Promise<void> {
    await this.#result('add-changes', name, { body, query });
  }

  /** Enlarges the image that is staged as `name`. */
  async grow(name: string, workspace: string, bytes: number): Promise<void> {
    await this.#result('grow', name, { query: { workspace, bytes: String(bytes) } });
  }

  /** Undefined for an agent of an earlier release. */
  async openWorkspace(): Promise<Workspace | undefined> {
    const closed = new AbortController();
    const { signal = closed.signal } = this.#access;
    const holder = new NodeVolumes({ ...this.#access, signal: AbortSignal.any([signal, closed.signal]) }, this.node);
    const call = holder.#call('workspace', ALL_VOLUMES, {});
    const first = await call.next().catch(unlessUnknown);
    if (!first) return undefined;
    // If it ends early, the next operation in it says so.
    const ended = call.next().catch(() => closed.abort());
    return {
      id: String(first.value),
      isOpen: () => !closed.signal.aborted,
      async [Symbol.asyncDispose]() {
        closed.abort();
        await ended;
      },
    };
  }

  /** Makes the data that is staged as `staged` the volume. Returns where the node keeps what this replaced, if any. */
  async switchTo(name: string, workspace: string, staged: string): Promise<string | undefined> {
    return optionalText((await this.#result('switch', name, { query: { workspace, staged } })).kept);
  }

  /** The same for data that the node has kept at that path. */
  async bringBack(name: string, kept: string): Promise<string | undefined> {
    return optionalText((await this.#result('bring-back', name, { query: { kept } })).kept);
  }

  /** See `../capture/capture.ts`. */
  capture(step: 'begin' | 'finish', request: JsonObject): Promise<JsonObject> {
    return this.#result(`${step}-capture`, ALL_VOLUMES, { request, body: Readable.from([]) });
  }

  /** Runs restic on the node, and connects it to the streams of a server for one repository. See `../restic/serve.ts`. */
  async runRestic(
    operation: 'backup' | 'restore',
    name: string,
    request: JsonObject,
    storage: { readonly stdin: Writable; readonly stdout: Readable },
  ): Promise<JsonObject> {
    const call = this.#call(operation, name, { request, body: storage.stdout });
    let result: JsonObject = {};
    await pipeline(async function* () {
      result = yield* call;
    }, storage.stdin);
    return result;
  }

  /** Deletes this node's copy of a volume, provided that `keeper` has another. */
  async removeCopy(name: string, keeper: NodeVolumes): Promise<void> {
    const { exists, mark } = await keeper.#result('mark', name);
    if (exists !== true) throw new NodeError(`node ${keeper.node} does not have the volume`);
    await this.#result('remove', name, { query: { mark: String(mark) } });
  }

  async #result(operation: string, name: string, options: CallOptions = {}): Promise<JsonObject> {
    const call = this.#call(operation, name, options);
    for (;;) {
      const step = await call.next();
      if (step.done) return step.value;
    }
  }

  async *#call(
    operation: string,
    name: string,
    { query, body, warn, request }: CallOptions,
  ): AsyncGenerator<Buffer, JsonObject> {
    const { clock, signal } = this.#access;
    signal?.throwIfAborted();
    const { socket, opened } = await this.#connect(`${operation}/${name}?${new URLSearchParams(query)}`);
    const channel = new Channel(socket);
    let cause: unknown;
    const fail = (error: unknown) => {
      cause ??= error;
      socket.terminate();
    };
    const abort = () => fail(signal?.reason);
    signal?.addEventListener('abort', abort);
    const silent = () => fail(new NodeError(`node ${this.node} has not responded for ${SILENCE_MS / 1000} s`));
    let sending: Promise<void> | undefined;
    try {
      await opened;
      // A node that refuses the data says why before it closes the connection.
      sending =
        body &&
        upload(channel, body, request).catch(
          (error: unknown) => void (socket.readyState === socket.OPEN && fail(error)),
        );
      for (;;) {
        const timer = clock.after(SILENCE_MS, silent);
        const message = await channel.next().finally(() => timer.stop());
        if (Buffer.isBuffer(message)) yield message;
        else if (message.error !== undefined) throw new Error(message.error);
        else if (message.warning !== undefined) warn?.(message.warning);
        else if (message.result) return message.result;
      }
    } catch (error) {
      throw cause ?? new NodeError(`node ${this.node}: ${messageOf(error)}`, { cause: error });
    } finally {
      signal?.removeEventListener('abort', abort);
      socket.terminate();
      // The body of an interactive operation may have nothing more to say.
      if (!request) await sending;
    }
  }

  async #connect(path: string): Promise<{ readonly socket: WebSocket; readonly opened: Promise<unknown> }> {
    const { config, clock } = this.#access;
    const identity = await identityHeaders(config);
    const url = `${config.server.replace(/\/$/, '')}/api/v1/nodes/${encodeURIComponent(this.node)}/proxy/volumes/${path}`;
    const socket = new WebSocket(url, {
      ...socketOptions,
      headers: { 'user-agent': 'skiff', ...identity },
      agent: serverAgent(config),
    });
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const timer = clock.after(CONNECT_MS, () => reject(new Error(`no answer within ${CONNECT_MS / 1000} s`)));
    socket.on('error', (error) => reject(new Error(`the API server is not reachable (${error.message})`)));
    socket.once('open', () => resolve(undefined));
    socket.once('unexpected-response', (_, response) => {
      text(response).then((answer) => reject(new Error(refusal(response.statusCode, answer))), reject);
    });
    return { socket, opened: promise.finally(() => timer.stop()) };
  }
}

async function upload(channel: Channel, body: AsyncIterable<Buffer>, request?: JsonObject): Promise<void> {
  if (request) await channel.send({ result: request });
  await channel.sendData(body, { isInteractive: request !== undefined });
  await channel.send({ result: {} });
}

function refusal(code: number | undefined, answer: string): string {
  const status: unknown = answer.startsWith('{') ? jsonParse(answer) : undefined;
  if (isJsonObject(status)) return String(status.message);
  return code === 404 ? 'its agent cannot transfer volumes; upgrade Skiff there' : answer.trim().slice(0, 300);
}
