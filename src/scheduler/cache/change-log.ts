import type { NodeInfo } from './node-info.ts';

/** Entries kept at least; who is further behind has to look at every node. */
const MAX_ENTRIES = 8192;

/** The nodes that changed, or whose pods did, in the order of the changes. Positions count from the first change ever. */
export class ChangeLog {
  #first = 0;
  #nodes: NodeInfo[] = [];

  /** The position that the next change will have. */
  get end(): number {
    return this.#first + this.#nodes.length;
  }

  add(node: NodeInfo): void {
    node.changed = this.end;
    node.generation++;
    this.#nodes.push(node);
    if (this.#nodes.length < 2 * MAX_ENTRIES) return;
    this.#first += this.#nodes.length - MAX_ENTRIES;
    this.#nodes = this.#nodes.slice(-MAX_ENTRIES);
  }

  /** Undefined where that is forgotten, or still to come. */
  at(position: number): NodeInfo | undefined {
    return this.#nodes[position - this.#first];
  }
}
