import type { Node, Pod } from '../../kube/api/core/v1.gen.ts';
import { isReason } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { Informer } from '../../kube/client/informer.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import { deepEqual } from '../../kube/schema/json/equal.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import type { Logger } from '../../lib/log.ts';
import type { Run } from '../../lib/process/run.ts';
import type { KernelNames } from '../dataplane/names.ts';
import { AddressBook, type Sandbox } from './address-book.ts';
import { podIdentity, selects } from './endpoint.ts';
import { NodeTable } from './node-table.ts';
import { type PeerWatch, watchPeers } from './peer-watch.ts';
import { PolicyCache } from './policy-cache.ts';
import { TooManyElementsError } from './ruleset.ts';
import { watchTable } from './table-watcher.ts';
import { firstLine, TableWriter } from './table-writer.ts';

export interface EnforcerOptions {
  /** May list and watch NetworkPolicies, `namespaces/network` and `pods/network`. */
  readonly client: Client;
  /** Started and stopped by the caller. */
  readonly nodes: Informer<Node>;
  readonly nodeName: string;
  readonly names: KernelNames;
  /** Where pods reach the host's loopback resolvers. Policies see it as an address outside the cluster. */
  readonly hostResolverIP?: string;
  readonly recorder: EventRecorder;
  /** Gets the cause while the rules do not match the policies, and undefined when they do. */
  report(failure: string | undefined): void;
  /** Deletes the conntrack entries from and to an address. */
  deleteFlows(address: string): Promise<void>;
  readonly run: Run;
  /** Prefix for long-running commands, if `run` enters another network namespace. */
  readonly enter?: readonly string[];
  readonly clock: Clock;
  readonly log: Logger;
}

/** After this the kubelet reports the wait in the pod's status, and asks again. */
const PREPARE_TIMEOUT_MS = 10_000;

/** Enforces NetworkPolicies on one node. While the cluster has none, it is one idle watch and no rules. */
export class Enforcer {
  readonly #options: EnforcerOptions;
  readonly #book = new AddressBook();
  readonly #policies: PolicyCache;
  readonly #writer: TableWriter;
  readonly #loop: SyncLoop;
  readonly #removeNodeHandler: () => void;
  #podCIDRs: readonly string[] = [];
  #dnsServiceIPs: readonly string[] = [];
  #dnsCacheIPs: readonly string[] = [];
  #peers: PeerWatch | undefined;
  /** Undefined: the next sync writes the whole table. */
  #table: NodeTable | undefined;
  #tableWatcher: { stop(): Promise<void> } | undefined;
  /** An earlier agent may have left a table. */
  #tableMayExist = true;
  #policiesChanged = true;
  #failure: string | undefined;
  /** Resolved when the next sync has ended. */
  #nextSync = Promise.withResolvers<void>();

  constructor(options: EnforcerOptions) {
    this.#options = options;
    this.#writer = new TableWriter(options.names, options.run);
    this.#loop = new SyncLoop('NetworkPolicy rules', options, () => this.#sync());
    const onChange = () => {
      this.#policiesChanged = true;
      this.#enqueue();
    };
    this.#policies = new PolicyCache({ ...options, onChange, onSyncError: this.#onSyncError });
    this.#policies.informer.start();
    this.#policies.informer.hasSynced.then(this.#enqueue, () => {});
    const onNode = ({ metadata, spec: { podCIDR, podCIDRs = podCIDR ? [podCIDR] : [] } }: Node) => {
      if (metadata.name !== options.nodeName || podCIDRs.length === 0 || deepEqual(podCIDRs, this.#podCIDRs)) return;
      this.#podCIDRs = podCIDRs;
      this.#rewrite();
    };
    this.#removeNodeHandler = options.nodes.addHandler({ onAdd: onNode, onUpdate: (_, node) => onNode(node) });
  }

  /** The addresses at which pods reach the built-in DNS server; none while it is off. */
  setDnsServiceIPs(addresses: readonly string[]): void {
    if (deepEqual(addresses, this.#dnsServiceIPs)) return;
    this.#dnsServiceIPs = addresses;
    this.#rewrite();
  }

  /** The addresses of the node's NodeLocal DNSCache. */
  setDnsCacheIPs(addresses: readonly string[]): void {
    if (deepEqual(addresses, this.#dnsCacheIPs)) return;
    this.#dnsCacheIPs = addresses;
    this.#rewrite();
  }

  /** The kubelet's view of a local pod; `sandbox` is undefined while it has no network namespace. */
  setSandbox(pod: Pod, sandbox: Sandbox | undefined): void {
    const changed = this.#book.setSandbox(pod.metadata.uid, sandbox && { pod, sandbox });
    if (!this.#peers) this.#book.takeChanged();
    else if (changed) this.#enqueue();
  }

  /** Resolves when the pod's first container may start: all policies that exist now are in force for its addresses. */
  async prepare(pod: Pod, addresses: readonly string[]): Promise<void> {
    const timeout = new AbortController();
    const timer = this.#options.clock.after(PREPARE_TIMEOUT_MS, () =>
      timeout.abort(new Error(this.#failure ?? 'timed out waiting for NetworkPolicies from the API server')),
    );
    try {
      await this.#policies.catchUp(pod.metadata.namespace ?? '', timeout.signal);
      if (this.#policies.size === 0 && !this.#tableMayExist) return;
      await untilAborted(this.#synced(), timeout.signal);
    } finally {
      timer.stop();
    }
    const identity = podIdentity(pod, undefined);
    if (this.#failure && this.#policies.list().some((policy) => selects(policy, identity)))
      throw new Error(this.#failure);
    // Connections of the address's previous owner would count as established.
    if (this.#tableMayExist) await Promise.all(addresses.map(this.#options.deleteFlows));
  }

  /** The rules stay in force. */
  async stop(): Promise<void> {
    this.#removeNodeHandler();
    this.#policies.informer.stop();
    await this.#loop.stop();
    this.#peers?.stop();
    await this.#tableWatcher?.stop();
  }

  readonly #enqueue = (): void => void this.#loop.sync();

  readonly #onSyncError = (error: unknown, resource: string): void => {
    // An unreachable API server is no fault of this node, and has its own symptoms.
    if (isReason(error, 'Forbidden')) this.#setFailure(`cannot list ${resource}: ${firstLine(error)}`);
  };

  #rewrite(): void {
    this.#table = undefined;
    this.#enqueue();
  }

  /** Resolves after a sync that began after this call, and that either had all of its inputs or failed. */
  async #synced(): Promise<void> {
    for (;;) {
      const hadPeers = this.#peers?.synced;
      this.#enqueue();
      await this.#nextSync.promise;
      if (hadPeers || this.#failure || !this.#peers) return;
      await this.#peers.hasSynced;
    }
  }

  async #sync(): Promise<void> {
    const done = this.#nextSync;
    this.#nextSync = Promise.withResolvers();
    try {
      if (this.#policies.informer.synced) await (this.#policies.size > 0 ? this.#enforce() : this.#idle());
    } finally {
      done.resolve();
    }
  }

  async #idle(): Promise<void> {
    this.#peers?.stop();
    this.#peers = this.#table = undefined;
    await this.#tableWatcher?.stop();
    this.#tableWatcher = undefined;
    if (this.#tableMayExist) await this.#writer.remove().catch(this.#rethrow);
    this.#tableMayExist = false;
    this.#setFailure(undefined);
  }

  async #enforce(): Promise<void> {
    const book = this.#book;
    this.#peers ??= watchPeers({ ...this.#options, book, onChange: this.#enqueue, onSyncError: this.#onSyncError });
    if (!this.#peers.synced) return;
    const isRewrite = !this.#table;
    const policies = isRewrite || this.#policiesChanged ? this.#policies.list() : undefined;
    this.#policiesChanged = false;
    this.#table ??= new NodeTable({
      ...this.#options,
      podCIDRs: this.#podCIDRs,
      dnsServiceIPs: this.#dnsServiceIPs,
      dnsCacheIPs: this.#dnsCacheIPs,
      book,
      peers: this.#peers,
      writer: this.#writer,
    });
    const table = this.#table;
    this.#tableMayExist = true;
    try {
      await table.sync(policies);
    } catch (error) {
      this.#table = undefined;
      if (error instanceof TooManyElementsError) {
        for (const policy of error.policies) this.#policies.refuse(policy, error.message);
        return this.#enforce();
      }
      return isRewrite ? this.#recover(table, error) : this.#enforce();
    }
    this.#setFailure(undefined);
    this.#policies.reportErrors(table.active);
    if (table.lacksLinks) this.#loop.syncSoon();
    this.#tableWatcher ??= watchTable({
      ...this.#options,
      isPresent: () => this.#writer.isPresent(),
      onDamaged: () => {
        this.#options.log.warn('the NetworkPolicy table was changed by another program, restoring it');
        this.#rewrite();
      },
    });
  }

  /** Tries again without the allow rules of the policies that nft refuses, if there are any. */
  async #recover(table: NodeTable, error: unknown): Promise<void> {
    const refused = await this.#writer.findRefused([...table.active], table.families).catch(this.#rethrow);
    if (refused.size === 0) this.#rethrow(error);
    for (const [policy, cause] of refused) this.#policies.refuse(policy, cause);
    await this.#enforce();
  }

  readonly #rethrow = (error: unknown): never => {
    this.#setFailure(firstLine(error));
    throw error;
  };

  #setFailure(failure: string | undefined): void {
    this.#failure = failure;
    this.#options.report(failure);
  }
}
