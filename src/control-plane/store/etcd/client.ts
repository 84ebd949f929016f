import { setTimeout as sleep } from 'node:timers/promises';
import { realClock } from '../../../lib/async/clock.ts';
import { hedge, within } from '../../../lib/async/hedge.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import { StoreUnavailableError } from '../store.ts';
import type { EtcdTls } from './endpoint.ts';
import { NotProcessedError, OutcomeUnknownError } from './errors.ts';
import { handshake } from './handshake.ts';
import { MemberConnection } from './member.ts';
import {
  type Method,
  type RangeRequest,
  type RangeResponse,
  type Response,
  revisionRequest,
  rpc,
  type TxnRequest,
  type TxnResponse,
} from './proto.ts';

// These timers race etcd's own, so they use real time whatever clock the store has.
const PROBE_INTERVAL_MS = 500;
const PROBE_TIMEOUT_MS = 750;
const SEARCH = { clock: realClock, staggerMs: 200, repeatMs: 600, timeoutMs: 10_000 };
/** Requests on a replaced connection get this long to finish. */
const DRAIN_MS = 250;
/** Requests wait this long into an outage for a healthy member; later ones fail quickly. */
const FAILOVER_WAIT_MS = 5_000;
/** At boot etcd may be starting, too. */
const STARTUP_WAIT_MS = 15_000;

export const retryBackoff = (): Promise<void> => sleep(100);

export interface EtcdConnection extends EtcdTls {
  /** "https://10.0.0.1:2379", as in --etcd-servers. */
  readonly servers: readonly string[];
  /** The other current members, where membership changes while the client runs. Tried after `servers`. */
  readonly peers?: () => readonly string[];
  readonly log: Logger;
}

/**
 * Sends requests to one member at a time, and moves on when that member fails a linearizable read: it is then dead,
 * frozen or cut off from the quorum. Reads are retried. A write is retried only if it certainly was not processed.
 */
export class EtcdClient {
  /** Runs before a new connection carries any request; a rejection discards the connection. */
  verify: (member: MemberConnection) => Promise<void> = async () => {};
  readonly #options: EtcdConnection;
  readonly #closed = new AbortController();
  #member: MemberConnection | undefined;
  /** Set during an outage. Settles when it ends or has lasted too long. */
  #outage: Promise<unknown> | undefined;
  #lastError: unknown = 'no answer';
  #highestRevision = 0;

  private constructor(options: EtcdConnection) {
    this.#options = options;
  }

  /** Throws StoreUnavailableError if no member becomes healthy. */
  static async connect(options: EtcdConnection): Promise<EtcdClient> {
    const client = new EtcdClient(options);
    const found = await within(realClock, STARTUP_WAIT_MS, client.#search(client.#closed.signal));
    if (!found) {
      client.close();
      throw client.#unavailable();
    }
    client.#member = found;
    void client.#monitor();
    return client;
  }

  /** The highest revision in any response so far. */
  get highestRevision(): number {
    return this.#highestRevision;
  }

  async revision(): Promise<number> {
    return Number((await this.range(revisionRequest)).header.revision);
  }

  range(request: RangeRequest): Promise<RangeResponse> {
    return this.#call(rpc.range, request, { idempotent: true });
  }

  txn(request: TxnRequest): Promise<TxnResponse> {
    return this.#call(rpc.txn, request, { idempotent: false });
  }

  async compact(revision: number): Promise<void> {
    await this.#call(rpc.compact, { revision }, { idempotent: false });
  }

  async grantLease(ttl: number): Promise<string> {
    // A lease granted twice expires unused.
    return (await this.#call(rpc.leaseGrant, { ttl }, { idempotent: true })).id;
  }

  /** The healthy member; waits for a failover in progress. */
  async member(): Promise<MemberConnection> {
    if (this.#outage) await this.#outage;
    this.#closed.signal.throwIfAborted();
    if (this.#member && !this.#outage) return this.#member;
    await retryBackoff();
    throw this.#unavailable();
  }

  /** Drops the current connection, which starts a failover. */
  reconnect(): void {
    this.#member?.close();
  }

  close(reason: Error = new StoreUnavailableError('the store is closed')): void {
    this.#closed.abort(reason);
    this.#member?.close();
  }

  #unavailable(): StoreUnavailableError {
    return new StoreUnavailableError(
      `etcd is unavailable: no member in --etcd-servers is reachable and has a quorum (${messageOf(this.#lastError)})`,
    );
  }

  async #call<In, Out extends Response>(
    method: Method<In, Out>,
    request: In,
    { idempotent }: { readonly idempotent: boolean },
  ): Promise<Out> {
    const deadline = performance.now() + FAILOVER_WAIT_MS;
    for (;;) {
      const member = await this.member();
      try {
        const response = await member.call(method, request);
        this.#highestRevision = Math.max(this.#highestRevision, Number(response.header.revision));
        return response;
      } catch (error) {
        const unanswered = error instanceof OutcomeUnknownError;
        if (unanswered && !idempotent) {
          throw new StoreUnavailableError(`${error.message}; the write may or may not have been applied`);
        }
        if (!(unanswered || error instanceof NotProcessedError) || performance.now() > deadline) throw error;
        await retryBackoff();
      }
    }
  }

  async #monitor(): Promise<void> {
    for (let member = this.#member; member && !this.#closed.signal.aborted; member = this.#member) {
      await realClock.sleep(PROBE_INTERVAL_MS, member.closed);
      const probe = this.#probe(member);
      if (await within(realClock, PROBE_TIMEOUT_MS, probe)) continue;
      const failover = this.#failOver(member, probe);
      this.#outage = within(realClock, FAILOVER_WAIT_MS, failover);
      await failover;
      this.#outage = undefined;
    }
  }

  async #probe(member: MemberConnection): Promise<boolean> {
    // Behind a gRPC proxy a restore does not break the connection, but the revision goes back.
    const atLeast = this.#highestRevision;
    const response = await member.call(rpc.range, revisionRequest).catch(() => undefined);
    return response !== undefined && Number(response.header.revision) >= atLeast;
  }

  /** Keeps `suspect` if its pending probe succeeds before another connection does. */
  async #failOver(suspect: MemberConnection, probe: Promise<boolean>): Promise<void> {
    const recovered = new AbortController();
    void probe.then((healthy) => healthy && recovered.abort());
    const found = await this.#search(AbortSignal.any([recovered.signal, this.#closed.signal]));
    if (!found) return;
    this.#options.log.warn({ from: suspect.url, to: found.url }, 'etcd member failed its health check; reconnected');
    this.#member = found;
    realClock.after(DRAIN_MS, () => suspect.close());
  }

  /** The first member to serve a linearizable read, the current one being tried last. Undefined once aborted. */
  async #search(signal: AbortSignal): Promise<MemberConnection | undefined> {
    const { log } = this.#options;
    const attempt = async (url: string, lost: AbortSignal) => {
      // gRPC reports a failure again, in its own words.
      await handshake(new URL(url), this.#options, lost).catch(() => {});
      lost.throwIfAborted();
      const member = new MemberConnection(url, this.#options);
      lost.addEventListener('abort', () => member.close());
      await member.call(rpc.range, revisionRequest);
      await this.verify(member);
      return member;
    };
    for (let round = 0; ; round++) {
      try {
        const servers = [...new Set([...this.#options.servers, ...(this.#options.peers?.() ?? [])])];
        const next = servers.indexOf(this.#member?.url ?? '') + 1;
        return await hedge([...servers.slice(next), ...servers.slice(0, next)], attempt, { ...SEARCH, signal });
      } catch (error) {
        if (signal.aborted) return undefined;
        if (error instanceof ConfigurationError && !this.#member) throw error;
        if (round === 0) log.warn({ cause: messageOf(error) }, 'no healthy etcd member; retrying');
        this.#lastError = error;
        await retryBackoff();
      }
    }
  }
}
