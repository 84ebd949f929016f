import { nodes } from '../../../api/core/v1.gen.ts';
import { isAlreadyExists, isConflict, isNotFound } from '../../../api/errors.ts';
import { type CSINode, type CSINodeDriver, csinodes } from '../../../api/storage/v1.gen.ts';
import type { Client } from '../../../client/client.ts';
import type { NodeInfo } from './driver.ts';

const NODE_IDS = 'csi.volume.kubernetes.io/nodeid';
const TRIES = 5;

/**
 * What the cluster is told of a node's CSI drivers: its CSINode, the labels that say where it stands for them, and the
 * names under which they know it.
 * https://kubernetes-csi.github.io/docs/csi-node-object.html
 */
export class CsiNodeObject {
  readonly #client: Client;
  readonly #nodeName: string;

  constructor(client: Client, nodeName: string) {
    this.#client = client;
    this.#nodeName = nodeName;
  }

  /** Makes the object, with no drivers yet; one of an earlier node of the same name is replaced. */
  async ensure(): Promise<CSINode> {
    const api = this.#client.resource(csinodes);
    const { metadata } = await this.#client.resource(nodes).get('', this.#nodeName);
    const existing = await api.get('', this.#nodeName).catch((error: unknown) => {
      if (isNotFound(error)) return undefined;
      throw error;
    });
    if (existing?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid)) return existing;
    if (existing) await api.delete('', this.#nodeName, { preconditions: { uid: existing.metadata.uid } });
    const owner = { apiVersion: 'v1', kind: 'Node', name: metadata.name, uid: metadata.uid };
    return await api.create('', {
      metadata: { name: this.#nodeName, ownerReferences: [owner] },
      spec: { drivers: [] },
    });
  }

  async add(name: string, { nodeId, maxVolumesPerNode, accessibleTopology }: NodeInfo): Promise<void> {
    const segments = accessibleTopology?.segments ?? {};
    const { metadata } = await this.#client.resource(nodes).get('', this.#nodeName);
    for (const [label, value] of Object.entries(segments)) {
      const existing = metadata.labels?.[label];
      if (existing !== undefined && existing !== value)
        throw new Error(
          `detected topology value collision: driver reported "${label}":"${value}" but existing label is "${label}":"${existing}"`,
        );
    }
    await this.#patchNode({ labels: segments, ids: { [name]: nodeId } });
    const count = Number(maxVolumesPerNode);
    await this.#setDriver(name, {
      name,
      nodeID: nodeId,
      topologyKeys: Object.keys(segments).sort(),
      ...(count > 0 && { allocatable: { count } }),
    });
  }

  async remove(name: string): Promise<void> {
    await this.#setDriver(name, undefined);
    await this.#patchNode({ ids: { [name]: undefined } });
  }

  async #setDriver(name: string, driver: CSINodeDriver | undefined): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        const current = await this.ensure();
        // An empty list comes back as null.
        const others = (current.spec.drivers ?? []).filter((one) => one.name !== name);
        const drivers = driver ? [...others, driver] : others;
        await this.#client.resource(csinodes).update({ ...current, spec: { drivers } });
        return;
      } catch (error) {
        if (attempt === TRIES || !(isConflict(error) || isAlreadyExists(error))) throw error;
      }
    }
  }

  async #patchNode(change: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly ids: Readonly<Record<string, string | undefined>>;
  }): Promise<void> {
    const api = this.#client.resource(nodes);
    const { metadata } = await api.get('', this.#nodeName);
    const known: unknown = JSON.parse(metadata.annotations?.[NODE_IDS] ?? '{}');
    const ids = { ...(typeof known === 'object' ? known : {}), ...change.ids };
    const text = Object.values(ids).some((id) => id !== undefined) ? JSON.stringify(ids) : null;
    const body = { metadata: { labels: change.labels ?? {}, annotations: { [NODE_IDS]: text } } };
    await api.patch('', this.#nodeName, { type: 'merge', body });
  }
}
