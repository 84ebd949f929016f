import { type Node, nodes } from '../api/core/v1.gen.ts';
import {
  type ImageOrder,
  type ImageRequest,
  imageOrderKey,
  imageOrderOf,
  imageOrderTexts,
} from '../api/helpers/sized-volumes.ts';
import { unlessNotFound } from '../api/machinery/errors.ts';
import { deepEqual } from '../schema/json/equal.ts';
import type { Client } from './client.ts';
import type { Informer } from './informer.ts';

const BY_IMAGE = 'image orders';
const BY_SOURCE = 'image order sources';

const pendingSources = (node: Node): string[] =>
  [...imageOrderTexts(node).keys()].flatMap((image) => {
    const order = imageOrderOf(node, image);
    return order && !order.result && 'from' in order.request ? (order.request.from ?? []) : [];
  });

/** The requesting side of the orders for images on nodes: see `api/helpers/sized-volumes.ts`. */
export class ImageOrders {
  readonly #client: Client;
  readonly #nodes: Informer<Node>;

  constructor(client: Client, informer: Informer<Node>) {
    this.#client = client;
    const annotations = ({ metadata }: Node) => metadata.annotations;
    this.#nodes = informer
      .addIndex(BY_IMAGE, (node) => [...imageOrderTexts(node).keys()], annotations)
      .addIndex(BY_SOURCE, pendingSources, annotations);
  }

  /** Calls `listener` with each image that a changed Node has or had an order for, or copies from. */
  onChange(listener: (image: string) => void): () => void {
    const notify = (node: Node) => {
      for (const image of [...imageOrderTexts(node).keys(), ...pendingSources(node)]) listener(image);
    };
    return this.#nodes.addHandler({ onAdd: notify, onUpdate: (...both) => both.forEach(notify), onDelete: notify });
  }

  /** By node name. An order is undefined if its annotation is invalid. */
  of(image: string): Map<string, ImageOrder | undefined> {
    const found = this.#nodes.store.byIndex(BY_IMAGE, image);
    return new Map(found.map((node) => [node.metadata.name, imageOrderOf(node, image)]));
  }

  /** Whether an unfinished snapshot or clone needs the image. */
  isBeingCopied(image: string): boolean {
    return this.#nodes.store.countByIndex(BY_SOURCE, image) > 0;
  }

  /** Places the request unless the node has it, and returns its state. */
  async ask(node: string, image: string, request: ImageRequest): Promise<ImageOrder> {
    const known = this.of(image).get(node);
    if (known && deepEqual(known.request, request)) return known;
    await this.#write(node, image, JSON.stringify({ request }));
    return { request };
  }

  /** Removes the image's orders from all nodes. */
  async clear(image: string, except?: string): Promise<void> {
    for (const node of this.of(image).keys()) if (node !== except) await this.#write(node, image, null);
  }

  async #write(node: string, image: string, value: string | null): Promise<void> {
    const body = { metadata: { annotations: { [imageOrderKey(image)]: value } } };
    await this.#client.resource(nodes).patch('', node, { type: 'merge', body }).catch(unlessNotFound);
  }
}
