import type { Pod } from './core/v1.gen.ts';
import { isSidecar } from './pod-containers.ts';

export interface HostPort {
  /** Protocol and port: "TCP:8080". */
  readonly key: string;
  /** "" and "0.0.0.0" mean every address. */
  readonly ip: string;
}

const noPorts: readonly HostPort[] = [];

export function hostPortsOf(pod: Pod): readonly HostPort[] {
  let ports: HostPort[] | undefined;
  const sidecars = pod.spec.initContainers?.filter(isSidecar) ?? [];
  for (const container of [...pod.spec.containers, ...sidecars]) {
    for (const p of container.ports ?? []) {
      if (!p.hostPort) continue;
      ports ??= [];
      ports.push({ key: `${p.protocol ?? 'TCP'}:${p.hostPort}`, ip: p.hostIP ?? '' });
    }
  }
  return ports ?? noPorts;
}

const everyAddress = (ip: string): boolean => ip === '' || ip === '0.0.0.0';

/** The host ports in use on one node. */
export class HostPortSet {
  /** Addresses in use, by protocol and port. */
  readonly #addresses = new Map<string, string[]>();

  add(ports: readonly HostPort[]): void {
    for (const { key, ip } of ports) {
      const list = this.#addresses.get(key);
      if (list) list.push(ip);
      else this.#addresses.set(key, [ip]);
    }
  }

  remove(ports: readonly HostPort[]): void {
    for (const { key, ip } of ports) {
      const list = this.#addresses.get(key) ?? [];
      list.splice(list.indexOf(ip), 1);
      if (list.length === 0) this.#addresses.delete(key);
    }
  }

  conflicts({ key, ip }: HostPort): boolean {
    const list = this.#addresses.get(key);
    return list !== undefined && (everyAddress(ip) || list.includes(ip) || list.some(everyAddress));
  }
}
