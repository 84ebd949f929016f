import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import { type ConfigMap, configmaps, type Node } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { CLIENT_KEY_ANNOTATION } from '../../../kube/component-base/authentication/node-recovery-token.ts';

const [NAMESPACE, NAME] = ['kube-system', 'skiff-deleted-nodes'];
/** The newest are kept. */
const MAX_NODES = 1000;

const keyOf = ({ metadata }: Node) => metadata.annotations?.[CLIENT_KEY_ANNOTATION]?.slice(0, 256);

/**
 * Remembers deleted Nodes, because a running agent registers its Node again within seconds. A ConfigMap has "TIME KEY" by
 * node name, since a CA rotation may take days and outlast this server.
 */
export class DeletedNodes {
  readonly #client: Client;
  /** Undefined for a name to forget. */
  readonly #unsaved = new Map<string, string | undefined>();

  constructor(client: Client) {
    this.#client = client;
  }

  add(node: Node, now: number): void {
    if (isSimulated(node) || !(keyOf(node) ?? node.status.nodeInfo?.kubeletVersion)) return;
    this.#unsaved.set(node.metadata.name, `${new Date(now).toISOString()} ${keyOf(node) ?? ''}`);
  }

  /** For a machine that has joined with a token. */
  forget(name: string): void {
    this.#unsaved.set(name, undefined);
  }

  /** False for a Node with another key than the deleted one's. */
  async has(name: string, node: Node | undefined): Promise<boolean> {
    if (!node) return true;
    const key = this.#withUnsaved(await this.#read())
      .get(name)
      ?.replace(/^\S* ?/, '');
    return key !== undefined && (keyOf(node) ?? key) === key;
  }

  async save(): Promise<void> {
    if (this.#unsaved.size === 0) return;
    const stored = await this.#read();
    const saving = [...this.#unsaved];
    if (saving.some(([name, value]) => value !== stored?.data?.[name])) {
      const newestFirst = [...this.#withUnsaved(stored)].sort(([, a], [, b]) => b.localeCompare(a));
      const data = Object.fromEntries(newestFirst.slice(0, MAX_NODES));
      const resource = this.#client.resource(configmaps);
      await (stored
        ? resource.update({ ...stored, data })
        : resource.create(NAMESPACE, { metadata: { name: NAME }, data }));
    }
    for (const [name, value] of saving) if (this.#unsaved.get(name) === value) this.#unsaved.delete(name);
  }

  #withUnsaved(stored: ConfigMap | undefined): Map<string, string> {
    const all = new Map(Object.entries(stored?.data ?? {}));
    for (const [name, value] of this.#unsaved) {
      if (value === undefined) all.delete(name);
      else all.set(name, value);
    }
    return all;
  }

  #read(): Promise<ConfigMap | undefined> {
    return this.#client.resource(configmaps).get(NAMESPACE, NAME).catch(unlessNotFound);
  }
}
