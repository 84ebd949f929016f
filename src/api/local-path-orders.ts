import type { Node } from './core/v1.gen.ts';

/** As StorageClasses name it. */
export const PROVISIONER = 'skiff.dev/local-path';

/**
 * The provisioner and the agents of nodes speak through annotations of the Node, one for each volume that has to be made or
 * deleted, for both may read and write that object and nobody else has to be let in. The provisioner asks "create", and
 * the agent answers with the path of the directory; or "delete", and the answer is "deleted". The provisioner then takes
 * the annotation away.
 */
const PREFIX = 'local-path.skiff.dev/';

/** "create", "delete", "deleted", or an absolute path. */
export type Order = string;

export const orderAnnotation = (volume: string): string => `${PREFIX}${volume}`;

/** What stands in a node's annotations, by volume. */
export function ordersOf({ metadata }: Node): Map<string, Order> {
  const orders = new Map<string, Order>();
  for (const [key, value] of Object.entries(metadata.annotations ?? {}))
    if (key.startsWith(PREFIX)) orders.set(key.slice(PREFIX.length), value);
  return orders;
}
