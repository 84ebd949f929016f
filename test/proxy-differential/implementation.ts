import type { ContainerPort } from '../../src/kube/api/core/v1.gen.ts';
import type { Client } from '../../src/kube/client/client.ts';

/** A node's network programs, with the API server that they follow. */
export interface Implementation {
  readonly client: Client;
  /** Starts the proxy, and returns what stops it. Its rules stay. */
  start(): Promise<() => Promise<void>>;
  /** For one that does not take host ports from the API. */
  changeHostPorts?(before: readonly ContainerPort[], ports: readonly ContainerPort[]): void;
}
