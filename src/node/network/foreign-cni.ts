import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fieldOf, listAt } from '../../kube/schema/json/fields.ts';
import { jsonParse } from '../../lib/json-parse.ts';

/** What identifies Skiff's address leases: host-local keeps them in LEASES_DIR/NAME. */
export interface OwnNetwork {
  readonly name: string;
  readonly leasesDir: string;
}

/** A directory's network configurations in the runtime's order, each read on demand. Undefined if it is not JSON. */
export type CniConfigs = ReadonlyMap<string, () => unknown>;

const MAX_FILE_BYTES = 1 << 20;
const MAX_DELEGATIONS = 4;

const firstPlugin = (config: unknown): unknown => listAt(config, 'plugins')[0] ?? config;

export const isMultusConfig = (config: unknown): boolean =>
  /^multus(-shim)?$/.test(String(fieldOf(firstPlugin(config), 'type')));

/**
 * The file that the runtime uses for new pods, if that gives them addresses from other leases than Skiff's. The runtime
 * takes the first file by name.
 */
export function foreignConfigIn(configs: CniConfigs, own: OwnNetwork): string | undefined {
  const files = [...configs.keys()];
  const usesOwnLeases = (config: unknown, depth: number): boolean => {
    const plugin = firstPlugin(config);
    const ipam = (field: string) => fieldOf(plugin, 'ipam', field);
    if (!isMultusConfig(config))
      return fieldOf(config, 'name') === own.name && ipam('type') === 'host-local' && ipam('dataDir') === own.leasesDir;
    return depth < MAX_DELEGATIONS && usesOwnLeases(delegateOf(plugin), depth + 1);
  };
  /** Multus has its default network inline, or names a file or a network. Its daemon otherwise takes the next file. */
  const delegateOf = (plugin: unknown): unknown => {
    const [inline] = listAt(plugin, 'delegates');
    const named = fieldOf(plugin, 'clusterNetwork');
    if (typeof named !== 'string') return inline ?? configs.get(files[1] ?? '')?.();
    const read = configs.get(basename(named)) ?? [...configs.values()].find((one) => fieldOf(one(), 'name') === named);
    return read?.();
  };
  const [first] = files;
  return first === undefined || usesOwnLeases(configs.get(first)?.(), 0) ? undefined : first;
}

function readConfig(file: string): unknown {
  try {
    const stats = statSync(file);
    return stats.isFile() && stats.size <= MAX_FILE_BYTES ? jsonParse(readFileSync(file, 'utf8')) : undefined;
  } catch {
    return undefined;
  }
}

/** Synchronous, because it runs just before and after a pod gets its address. */
export function readCniConfigs(confDir: string): CniConfigs {
  const entries = statSync(confDir, { throwIfNoEntry: false }) ? readdirSync(confDir, { withFileTypes: true }) : [];
  const names = entries.flatMap((entry) =>
    !entry.isDirectory() && /\.(conf|conflist|json)$/.test(entry.name) ? entry.name : [],
  );
  return new Map(names.sort().map((name) => [name, () => readConfig(join(confDir, name))]));
}

/** The interfaces of flannel, Calico, Cilium and kube-router, which outlast an uninstall with their routes. */
export const isOtherPodNetworkLink = (name = ''): boolean =>
  /^(cni0|flannel[.-][\w.-]+|vxlan(-v6)?\.calico|cilium_(host|vxlan)|kube-bridge)$/.test(name);
