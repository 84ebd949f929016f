import type { Node } from '../../../kube/api/core/v1.gen.ts';
import { CLIENT_KEY_ANNOTATION } from '../../../kube/component-base/authentication/node-recovery-token.ts';

/** How long a node that registered again counts as deleted. */
const MEMORY_MS = 3_600_000;

const keyOf = ({ metadata }: Node) => metadata.annotations?.[CLIENT_KEY_ANNOTATION];

/** Remembers deleted Nodes, because a running agent registers its Node again within seconds. */
export class DeletedNodes {
  readonly #deleted = new Map<string, { readonly at: number; readonly key: string | undefined }>();

  add(node: Node, now: number): void {
    for (const [name, { at }] of this.#deleted) if (now - at >= MEMORY_MS) this.#deleted.delete(name);
    this.#deleted.set(node.metadata.name, { at: now, key: keyOf(node) });
  }

  /** False for a Node with another key, whose machine has joined anew. */
  has(name: string, node: Node | undefined, now: number): boolean {
    if (!node) return true;
    const deleted = this.#deleted.get(name);
    return deleted !== undefined && now - deleted.at < MEMORY_MS && (keyOf(node) ?? deleted.key) === deleted.key;
  }
}
