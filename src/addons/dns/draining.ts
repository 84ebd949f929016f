import { type EndpointSlice, endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { isManagedSlice, NAMESPACE, putSlice } from './dns-service.ts';

const PREFIX = 'draining-kube-dns-';
/** Well within a deleted pod's preStop hook: until the entries go, a client that reuses a port is sent to the old address. */
const POD_DRAIN_MS = 2000;
/** A node's own address goes on answering, so it stays for as long as a resolver waits. */
const NODE_DRAIN_MS = 5000;

export const nodeOfDrainingSlice = (slice: EndpointSlice): string | undefined => {
  const { namespace, name } = slice.metadata;
  return namespace === NAMESPACE && isManagedSlice(slice) && name.startsWith(PREFIX)
    ? name.slice(PREFIX.length)
    : undefined;
};

/**
 * Lists a node's previous endpoint as terminating for a while. A proxy deletes the conntrack entries of an endpoint that
 * disappears, which would lose the queries in flight. The port may differ, so this takes a slice of its own.
 */
export class DrainingEndpoints {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #deadlines = new Map<string, number>();

  constructor(client: Client, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  async begin(nodeName: string, { metadata, addressType, endpoints, ports }: EndpointSlice): Promise<void> {
    this.#deadlines.set(nodeName, this.#clock.now() + (endpoints?.[0]?.targetRef ? POD_DRAIN_MS : NODE_DRAIN_MS));
    const conditions = { ready: false, serving: true, terminating: true };
    await putSlice(this.#client, PREFIX + nodeName, {
      metadata: { labels: metadata.labels },
      addressType,
      endpoints: endpoints?.map((endpoint) => ({ ...endpoint, conditions })),
      ports,
    });
  }

  /** Deletes the slice if its time is up, or else returns the milliseconds left. */
  async end(nodeName: string): Promise<number | undefined> {
    const left = (this.#deadlines.get(nodeName) ?? 0) - this.#clock.now();
    if (left > 0) return left;
    await this.#client
      .resource(endpointslices)
      .delete(NAMESPACE, PREFIX + nodeName)
      .catch(unlessNotFound);
    this.#deadlines.delete(nodeName);
    return undefined;
  }
}
