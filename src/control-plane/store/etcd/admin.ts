import type { X509Certificate } from 'node:crypto';
import type { Client } from '@grpc/grpc-js';
import type { EtcdTls } from './endpoint.ts';
import { handshake } from './handshake.ts';
import { createClient } from './member.ts';
import { type Header, type Method, method, revisionRequest, rpc } from './proto.ts';

const PROBE_TIMEOUT_MS = 2_000;
const CHANGE_TIMEOUT_MS = 10_000;
/** Defragmentation rewrites the whole database. */
const REWRITE_TIMEOUT_MS = 300_000;

/** IDs are 64-bit numbers in decimal. */
export interface EtcdMember {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

export interface EtcdStatus {
  readonly header: Header;
  readonly version: string;
  readonly dbSize: string;
  readonly dbSizeInUse: string;
  /** "0" while the member knows no leader. */
  readonly leader: string;
  readonly raftIndex: string;
  /** Includes the cluster's alarms, as "memberID:1 alarm:NOSPACE". */
  readonly errors: readonly string[];
  readonly isLearner: boolean;
}

export interface EtcdAlarm {
  readonly memberId: string;
  readonly alarm: 'NOSPACE' | 'CORRUPT';
}

interface MemberList {
  readonly header: Header;
  readonly members: readonly EtcdMember[];
}

type ById = { readonly id: string; readonly peerUrls?: readonly string[] };

const adminRpc = {
  add: method<Partial<EtcdMember>, MemberList & { readonly member: EtcdMember }>('Cluster', 'MemberAdd'),
  remove: method<ById, object>('Cluster', 'MemberRemove'),
  update: method<ById, object>('Cluster', 'MemberUpdate'),
  promote: method<ById, object>('Cluster', 'MemberPromote'),
  list: method<object, MemberList>('Cluster', 'MemberList'),
  alarm: method<EtcdAlarm & { readonly action: 'DEACTIVATE' }, object>('Maintenance', 'Alarm'),
  status: method<object, EtcdStatus>('Maintenance', 'Status'),
  defragment: method<object, object>('Maintenance', 'Defragment'),
  moveLeader: method<ById, object>('Maintenance', 'MoveLeader'),
};

/** Membership and maintenance calls. Each goes to the member at `url`, once: the caller decides what to repeat. */
export class EtcdAdmin implements Disposable {
  readonly #tls: Required<EtcdTls>;
  readonly #clients = new Map<string, Client>();

  constructor(tls: Required<EtcdTls>) {
    this.#tls = tls;
  }

  /** Also answered by a learner, and without a quorum. */
  status(url: string): Promise<EtcdStatus> {
    return this.#call(url, adminRpc.status, {}, PROBE_TIMEOUT_MS);
  }

  /** As this member has applied them. After `revision` or `get`, that includes every earlier change. */
  members(url: string): Promise<MemberList> {
    return this.#call(url, adminRpc.list, {}, PROBE_TIMEOUT_MS);
  }

  /** Linearizable, so it needs a quorum. */
  async revision(url: string): Promise<number> {
    return Number((await this.#call(url, rpc.range, revisionRequest, PROBE_TIMEOUT_MS)).header.revision);
  }

  /** Linearizable. */
  async get(url: string, key: string): Promise<string | undefined> {
    return (await this.entry(url, key))?.value;
  }

  /** Linearizable. */
  async entry(url: string, key: string): Promise<{ readonly value: string; readonly modRevision: number } | undefined> {
    const [found] = (await this.#call(url, rpc.range, { key: Buffer.from(key) }, PROBE_TIMEOUT_MS)).kvs;
    return found && { value: found.value.toString(), modRevision: Number(found.modRevision) };
  }

  /** A `modRevision` of 0 means that the key must not exist. Returns whether it was written. */
  async putIfUnchanged(url: string, name: string, value: string, modRevision: number): Promise<boolean> {
    const key = Buffer.from(name);
    const compare = [{ key, target: 'MOD', result: 'EQUAL', modRevision }] as const;
    const success = [{ requestPut: { key, value: Buffer.from(value) } }];
    return (await this.#call(url, rpc.txn, { compare, success, failure: [] })).succeeded;
  }

  /** The verified certificate that the member presents now. */
  async certificate(url: string): Promise<X509Certificate> {
    const certificate = await handshake(new URL(url), this.#tls, AbortSignal.timeout(PROBE_TIMEOUT_MS));
    if (!certificate) throw new Error(`${url} presented no certificate`);
    return certificate;
  }

  async put(url: string, key: string, value: string): Promise<void> {
    const requestPut = { key: Buffer.from(key), value: Buffer.from(value) };
    await this.#call(url, rpc.txn, { compare: [], success: [{ requestPut }], failure: [] });
  }

  addLearner(url: string, peerUrl: string): Promise<MemberList & { readonly member: EtcdMember }> {
    return this.#call(url, adminRpc.add, { peerUrls: [peerUrl], isLearner: true });
  }

  /** Fails until the learner has caught up with the leader. */
  async promote(url: string, id: string): Promise<void> {
    await this.#call(url, adminRpc.promote, { id });
  }

  async remove(url: string, id: string): Promise<void> {
    await this.#call(url, adminRpc.remove, { id });
  }

  async setPeerUrl(url: string, id: string, peerUrl: string): Promise<void> {
    await this.#call(url, adminRpc.update, { id, peerUrls: [peerUrl] });
  }

  /** `url` must be the leader's. */
  async moveLeader(url: string, id: string): Promise<void> {
    await this.#call(url, adminRpc.moveLeader, { id });
  }

  /** Returns when the history before `revision` is gone from this member's database. */
  async compact(url: string, revision: number): Promise<void> {
    await this.#call(url, rpc.compact, { revision, physical: true }, REWRITE_TIMEOUT_MS);
  }

  /** The member serves no requests meanwhile. */
  async defragment(url: string): Promise<void> {
    await this.#call(url, adminRpc.defragment, {}, REWRITE_TIMEOUT_MS);
  }

  async disarm(url: string, alarm: EtcdAlarm): Promise<void> {
    await this.#call(url, adminRpc.alarm, { ...alarm, action: 'DEACTIVATE' });
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  async #call<In, Out>(url: string, called: Method<In, Out>, request: In, timeoutMs = CHANGE_TIMEOUT_MS): Promise<Out> {
    if (!this.#clients.has(url)) await handshake(new URL(url), this.#tls, AbortSignal.timeout(PROBE_TIMEOUT_MS));
    const client = this.#clients.get(url) ?? createClient(new URL(url), this.#tls);
    this.#clients.set(url, client);
    const { path, requestSerialize, responseDeserialize } = called;
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, (error, response) => {
        if (response) return resolve(response);
        // A new channel reads renewed certificates, and has no reconnection backoff.
        if (this.#clients.get(url) === client) this.#clients.delete(url);
        client.close();
        reject(new Error(error?.details));
      });
    });
  }
}
