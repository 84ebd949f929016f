import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { Client, type ClientDuplexStream, connectivityState, credentials, Metadata } from '@grpc/grpc-js';
import { realClock } from '../../../lib/async/clock.ts';
import { type EtcdTls, readEndpoint } from './endpoint.ts';
import { NotProcessedError, toStoreError } from './errors.ts';
import { type Method, type Response, rpc, type WatchRequest, type WatchResponse } from './proto.ts';

const REQUEST_TIMEOUT_MS = 30_000;
const MAX_RESPONSE_BYTES = 64 << 20;
/** A proposal sent to a deposed leader is lost, and etcd takes seven seconds to say so. */
const LEADER_CHANGE_GRACE_MS = 500;

interface Cancellable {
  cancel(): void;
}

/** One connection to one member. It never reconnects: a new connection may lead to a restored etcd. */
export class MemberConnection {
  readonly url: string;
  readonly #client: Client;
  readonly #calls = new Set<Cancellable>();
  readonly #watches = new Set<Cancellable>();
  readonly #closed = new AbortController();
  #raftTerm: number | undefined;

  constructor(url: string, tls: EtcdTls) {
    this.url = url;
    this.#client = createClient(new URL(url), tls);
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  call<In, Out extends Response>(method: Method<In, Out>, request: In): Promise<Out> {
    return new Promise((resolve, reject) => {
      this.closed.throwIfAborted();
      const { path, requestSerialize, responseDeserialize } = method;
      const options = { deadline: Date.now() + REQUEST_TIMEOUT_MS };
      const call = this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        requireLeader(),
        options,
        (error, response) => {
          this.#calls.delete(call);
          if (!response) return reject(error && toStoreError(error));
          this.#observeTerm(Number(response.header.raftTerm));
          resolve(response);
        },
      );
      this.#calls.add(call);
    });
  }

  watch(): ClientDuplexStream<WatchRequest, WatchResponse> {
    this.closed.throwIfAborted();
    const { path, requestSerialize, responseDeserialize } = rpc.watch;
    const stream = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, requireLeader());
    this.#watches.add(stream);
    stream.once('status', () => this.#watches.delete(stream));
    return stream;
  }

  close(): void {
    if (this.closed.aborted) return;
    this.#closed.abort(new NotProcessedError(`the connection to etcd member ${this.url} was lost`));
    for (const call of [...this.#calls, ...this.#watches]) call.cancel();
    this.#client.close();
  }

  #observeTerm(term: number): void {
    const known = this.#raftTerm;
    if (this.closed.aborted || (known !== undefined && term <= known)) return;
    this.#raftTerm = term;
    if (known === undefined) {
      this.#closeOnDisconnect();
      return;
    }
    const older = [...this.#calls];
    realClock.after(LEADER_CHANGE_GRACE_MS, () => {
      for (const call of older) if (this.#calls.has(call)) call.cancel();
    });
  }

  #closeOnDisconnect(): void {
    const channel = this.#client.getChannel();
    if (channel.getConnectivityState(false) !== connectivityState.READY) this.close();
    else channel.watchConnectivityState(connectivityState.READY, Number.POSITIVE_INFINITY, () => this.close());
  }
}

/** Has a member without a leader refuse requests and end watches instead of hanging. */
function requireLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set('hasleader', 'true');
  return metadata;
}

export function createClient(url: URL, tls: EtcdTls): Client {
  const options = {
    'grpc.max_receive_message_length': MAX_RESPONSE_BYTES,
    'grpc.max_send_message_length': -1,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
    'grpc.enable_retries': 0,
    'grpc.enable_channelz': 0,
    'grpc.service_config_disable_resolution': 1,
  };
  const { host, port, pem } = readEndpoint(url, tls);
  const target = `${url.hostname}:${port}`;
  if (!pem) return new Client(target, credentials.createInsecure(), options);
  const secure = credentials.createSsl(pem.ca, pem.key, pem.cert, {
    checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
  });
  // grpc-js always sends SNI, where an IP address is forbidden (DEP0123). The certificate is still checked against `host`.
  const serverName = isIP(host) !== 0 && { 'grpc.ssl_target_name_override': 'etcd' };
  return new Client(target, secure, { ...options, ...serverName });
}
