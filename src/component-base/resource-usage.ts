import type { Node, Pod } from '../api/core/v1.gen.ts';
import type { Informer } from '../client/informer.ts';

export interface Metered {
  readonly nodes: Informer<Node>;
  readonly pods: Informer<Pod>;
  /** What a node uses; undefined where it cannot be asked. */
  usageOf(node: string): Promise<NodeUsage | undefined>;
  /** Milliseconds since the epoch. */
  now(): number;
}

export interface Usage {
  /** Billionths of a core. */
  readonly cpu: number;
  /** Bytes. */
  readonly memory: number;
  /** When the second look was. Milliseconds since the epoch. */
  readonly time: number;
  /** How long before the first one was. Milliseconds. */
  readonly window: number;
}

export interface NodeUsage {
  readonly node: Usage | undefined;
  /** Only pods of which all containers are known. */
  readonly pods: ReadonlyMap<string, ReadonlyMap<string, Usage>>;
}
