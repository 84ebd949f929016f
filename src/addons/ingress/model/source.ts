import type { ConfigMap, Secret, Service } from '../../../kube/api/core/v1.gen.ts';
import type { PolicyRule } from '../../../kube/api/rbac/v1.gen.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import type { Listener, Problem } from './model.ts';

/** Describes an API that defines routes. Every process loads this, so `start` imports its implementation dynamically. */
export interface SourceDefinition {
  readonly name: string;
  /** What `start` and `translate` read. Granted to the leader and the nodes. */
  readonly readRules: readonly PolicyRule[];
  /** What `watch` and `writeStatus` need besides. */
  readonly leaderRules: readonly PolicyRule[];
  /** Runs on the leader and must be cheap. Reports whether the source should be running. */
  watch(context: AddonContext, setActive: (active: boolean) => void): Running;
  /** Resolves once its informers have synced. Runs on the leader, and on the nodes while it has listeners. */
  start(context: SourceContext): Promise<RouteSource>;
  /** Removes what the source created or wrote, when the add-on is disabled. */
  cleanUp?(context: AddonContext): Promise<void>;
}

export interface SourceContext extends AddonContext {
  /** Asks for a new translation. Changes to what `translate` read from `References` do so by themselves. */
  changed(): void;
  readonly clusterDomain?: string;
}

export interface RouteSource extends Running {
  /**
   * Must give the same listeners on the leader and on every node, and must not throw for a bad object.
   * `later` has the listeners of the sources after this one.
   */
  translate(references: References, later: readonly Listener[]): Steps<Translation>;
}

export interface Translation {
  readonly listeners: readonly Listener[];
  /** Called on the leader after each translation, never concurrently. A rejection is retried. */
  writeStatus(nodes: readonly NodeReport[]): Promise<void>;
}

/**
 * Objects that routes refer to. Nodes may read exactly the Secrets and ConfigMaps that the leader's translation asked for,
 * so check that a reference is permitted before looking it up.
 */
export interface References {
  service(namespace: string, name: string): Service | undefined;
  secret(namespace: string, name: string): Secret | undefined;
  configMap(namespace: string, name: string): ConfigMap | undefined;
  /** Whether the namespace has a NetworkPolicy for incoming traffic. Only the Ingress source knows. */
  isIsolated?(namespace: string): boolean;
  /** Default cluster.local. */
  clusterDomain?(): string | undefined;
  /** Whether a Service is so old that an earlier release sent NAME.NAMESPACE in an authentication URL to it. */
  predatesUpgrade?(namespace: string, name: string): boolean;
  /** Up to this time, an earlier release may have refused Ingresses that this one translates. */
  refusedUntil?(): number | undefined;
  /** The namespace that a reference first led to. `found` is the one that it leads to now, or "". */
  boundNamespace?(key: string, found: string): string | undefined;
}

/** What the proxy of a ready node does. */
export interface NodeReport {
  readonly node: string;
  /** The node's external IP addresses, and its internal ones in the IP families in which no node has any. */
  readonly addresses: readonly string[];
  /** The sockets that it serves, as `socketKey` names them. */
  readonly sockets: readonly string[];
  readonly problems: readonly Problem[];
}
