// Where a restore puts the volumes that the backup's own machine had. No I/O.

import { basename } from 'node:path';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { isGeneratedName } from '../../../node/volumes/exports.ts';
import type { StoredVolumes } from '../archive/stored-volumes.ts';

/** The nodes of two machines, each with its first node first. Empty where they are unknown. */
export interface Machines {
  /** The one that took the backup. */
  readonly source: readonly string[];
  /** The one that restores it. */
  readonly target: readonly string[];
}

export interface Placement {
  /** Unpacked for the nodes of this machine. */
  readonly here: readonly string[];
  /** Left for the server to send, with the node of each. */
  readonly sent: ReadonlyMap<string, string>;
  /** Directories that no PersistentVolume places on the backup's machine, such as an outdated copy. */
  readonly stray: readonly string[];
}

export const isSameMachine = ({ source, target }: Machines): boolean =>
  source[0] !== undefined && source[0] === target[0];

/** For a restore on another server. Throws a ConfigurationError if a volume cannot reach its node. */
export function placeVolumes(
  names: readonly string[],
  stored: StoredVolumes,
  { source, target }: Machines,
  isPartial: boolean,
): Placement {
  const [here, stray, sent] = [[] as string[], [] as string[], new Map<string, string>()];
  const [sourceName] = source;
  const nodes = new Map(stored.volumes.map(({ directory, node }) => [directory, node]));
  const refuse = (name: string, why: string): never => {
    throw new ConfigurationError(
      `The volume ${name} cannot be sent to node ${sourceName}, which had it, because ${why}. Nothing was changed. Restore on that server, or on a new machine, which takes its name.`,
    );
  };
  for (const name of names) {
    const node = nodes.get(name);
    if (sourceName === undefined) {
      if (node === undefined || target.includes(node)) here.push(name);
      else sent.set(name, node);
    } else if (node !== undefined) {
      // Any other node had newer data than this copy. `skiff node remove` leaves a deleted node's volumes behind.
      if (source.includes(node) || !stored.nodes.has(node)) sent.set(name, node);
      else stray.push(name);
    } else if (stored.paths.some((path) => basename(path) === name)) {
      refuse(name, 'Skiff did not provision it');
    } else if (stored.hasUnreadable && isGeneratedName(name)) {
      if (isPartial) refuse(name, 'the backup is partial and its PersistentVolumes are encrypted');
      sent.set(name, sourceName);
    } else stray.push(name);
  }
  return { here, sent, stray };
}
