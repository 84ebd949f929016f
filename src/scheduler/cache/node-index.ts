import type { NodeInfo } from './node-info.ts';

export interface NodeClasses {
  /** The same only where `of` is. */
  readonly key: string;
  /** May change only with the node itself and its own pods. */
  of(node: NodeInfo): string;
}

/** Finds nodes without a look at each. */
export interface NodeIndex {
  node(name: string): NodeInfo | undefined;
  /** The nodes that have any of an extended resource. */
  offering(resource: string): readonly NodeInfo[];
}
