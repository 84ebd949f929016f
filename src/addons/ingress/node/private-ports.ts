import { familyOf, familyOfRange } from '../../../lib/net/ip.ts';
import type { Run } from '../../../lib/process/run.ts';
import { applyScript } from '../../../node/dataplane/kernel-probe.ts';
import { deleteTableScript } from '../../../node/dataplane/nft.ts';

/** `clients` are the addresses and ranges that may bypass the Service. */
export function renderPrivateTable(table: string, ports: readonly number[], clients: readonly string[]): string {
  if (ports.length === 0) return deleteTableScript(table);
  const allowed = clients.flatMap((client) => {
    const family = familyOf(client) ?? familyOfRange(client);
    return family ? `${family === 'IPv4' ? 'ip' : 'ip6'} saddr ${client} accept` : [];
  });
  const lines = [
    'type filter hook input priority -185;',
    'ct state established accept',
    'ct status dnat accept',
    'iifname "lo" accept',
    ...allowed,
    `tcp dport { ${ports.toSorted().join(', ')} } drop`,
  ];
  return `${deleteTableScript(table)}table ${table} {\n  chain input {\n    ${lines.join('\n    ')}\n  }\n}\n`;
}

/** Closes the ports behind Gateways' cluster IPs to other machines. The table stays while the agent restarts, as HAProxy does. */
export class PrivatePorts {
  readonly #table: string;
  readonly #run: Run;
  #ports: readonly number[] = [];
  #script: string | undefined;

  constructor(table: string, run: Run) {
    this.#table = table;
    this.#run = run;
  }

  /** Makes the next `guard` write the rules again if a firewall reload has removed them. */
  async verify(): Promise<void> {
    if (this.#ports.length === 0) return;
    await this.#run('nft', [`list chain ${this.#table} input`]).catch(() => {
      this.#script = undefined;
    });
  }

  /** A port is guarded before `listen` opens it, and until `listen` has closed it. */
  async guard<T>(ports: readonly number[], clients: readonly string[], listen: () => Promise<T>): Promise<T> {
    if (ports.length > 0) await this.#write([...new Set([...this.#ports, ...ports])], clients);
    const result = await listen();
    // Ingresses also work on a kernel without tables of this family. The next call tries again.
    await this.#write(ports, clients).catch(() => {});
    return result;
  }

  async #write(ports: readonly number[], clients: readonly string[]): Promise<void> {
    const script = renderPrivateTable(this.#table, ports, clients);
    if (script !== this.#script) await applyScript(this.#run, script);
    [this.#script, this.#ports] = [script, ports];
  }
}
