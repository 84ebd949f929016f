// The conntrack timeouts and table size that kube-proxy sets. Skiff only raises them, since other programs share the table.
import { cpus } from 'node:os';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import { Sysctls } from './sysctl.ts';

const sysctlOf = (name: string): string => `net/netfilter/nf_conntrack_${name}`;
const MAX = sysctlOf('max');
const BUCKETS = sysctlOf('buckets');
/** All network namespaces share the table, and only the first one may resize it. */
const isTableSize = (name: string): boolean => name === MAX || name === BUCKETS;

function minimumsFor(cores: number): Map<string, number> {
  const entries = Math.min(Math.max(32_768 * cores, 131_072), 1_048_576);
  return new Map([
    // The kernel's 60 s would lose the NAT of a half-closed connection whose other side answers later.
    [sysctlOf('tcp_timeout_close_wait'), 3600],
    [sysctlOf('tcp_timeout_established'), 86_400],
    [MAX, entries],
    [BUCKETS, entries / 4],
  ]);
}

export class ConntrackLimits {
  readonly #sysctls: Sysctls;
  readonly #minimums: ReadonlyMap<string, number>;
  readonly #reported = new Set<string>();

  /** `sysctlRoot` overrides /proc/sys in tests. */
  constructor(stateDir: string, sysctlRoot?: string, cores = cpus().length) {
    this.#sysctls = new Sysctls(stateDir, sysctlRoot, 'conntrack.json');
    this.#minimums = minimumsFor(cores);
  }

  /** A value that cannot be raised is logged once: Services work without it. */
  async raise(log: Pick<Logger, 'info' | 'warn'>): Promise<void> {
    for (const [name, minimum] of this.#minimums) {
      try {
        const current = await this.#read(name);
        if (current === undefined || current >= minimum || (name === MAX && current === 0)) continue;
        // Checked first, so that a value which stays is not recorded as changed.
        await this.#sysctls.requireWritable(name);
        await this.#sysctls.set({ [name]: `${minimum}` });
      } catch (error) {
        if (this.#reported.has(name)) continue;
        this.#reported.add(name);
        const command = `"sysctl -w ${name.replaceAll('/', '.')}=${minimum}"`;
        const cause = { error: messageOf(error) };
        if (isTableSize(name)) log.info(cause, `cannot enlarge the conntrack table: run ${command} on the host`);
        else log.warn(cause, `cannot raise a conntrack timeout: run ${command}`);
      }
    }
  }

  /** Undoes `raise`, except for a value that was changed since, or a table that has outgrown its earlier size. */
  async restore(): Promise<void> {
    const saved = await this.#sysctls.saved();
    const previousMax = Number(saved.get(MAX) ?? Number.POSITIVE_INFINITY);
    const isOutgrown = ((await this.#read(sysctlOf('count'))) ?? 0) >= previousMax;
    for (const [name, minimum] of this.#minimums) {
      const previous = saved.get(name);
      if (previous === undefined) continue;
      if (isOutgrown && isTableSize(name)) continue;
      if ((await this.#read(name)) === minimum) await this.#sysctls.write(name, previous);
    }
  }

  forget(): Promise<void> {
    return this.#sysctls.forget();
  }

  /** Undefined while the module is not loaded. */
  async #read(name: string): Promise<number | undefined> {
    const value = await this.#sysctls.get(name).catch(ignoreErrno('ENOENT'));
    return value === undefined ? undefined : Number(value);
  }
}
