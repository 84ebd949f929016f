// Damages a cluster, and does what a user would: waits, reads `skiff status`, and pastes its advice.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import type { Machine } from '../support/hosts/machines.ts';
import { DataLoss } from './application.ts';
import { complaintOf, type DamageCluster } from './cluster.ts';
import { BACKUP_FILE, type Fault } from './faults.ts';

const HEAL_MS = 120_000;
const PAUSE_MS = 10_000;
/** `status` says this of damage that Skiff does not mend unasked, so waiting will not help. */
const isLasting = (advice: string): boolean => advice.includes('is damaged') && commandsIn(advice).length > 0;

export interface Outcome {
  /** Those in capitals fail the sweep. */
  readonly verdict: 'healed' | 'repaired' | 'put back' | 'GREEN' | 'NO REMEDY' | 'DATA LOST';
  readonly detail: string;
}

/** The commands in an advice that change something. The cluster has no backup repository for "restore --all". */
const commandsIn = (advice: string): string[] =>
  (
    advice
      .replaceAll('restore FILE', `restore ${BACKUP_FILE}`)
      .match(/(?<=: )(skiff|kubectl|kill) [^\n]*$|(?<=")(skiff|kubectl|kill) [^"]*(?=")/gm) ?? []
  ).filter((command) => !/^\w+ (logs|status|explain|get|reset|token|help|restore --all)\b|[A-Z]{4,}$/.test(command));

export class Trial {
  readonly #cluster: DamageCluster;
  readonly #machine: Machine;
  /** What `status` said last. */
  #advice: string | undefined;

  constructor(cluster: DamageCluster, machine: Machine) {
    this.#cluster = cluster;
    this.#machine = machine;
  }

  /** Whether `status` passes and the application works within that time. */
  async recovers(withinMs: number, isFinal = (_advice: string) => false): Promise<boolean> {
    for (const deadline = performance.now() + withinMs; ; await sleep(PAUSE_MS)) {
      const isLast = performance.now() + PAUSE_MS > deadline;
      // In this order, since a failing application takes long to time out.
      this.#advice = await this.#complaint();
      if (!this.#advice && !(await this.#failure())) return true;
      if (isLast || isFinal(this.#advice ?? '')) return false;
    }
  }

  /** Like `recovers`, but gives up once `status` names lasting damage. */
  heals(withinMs: number): Promise<boolean> {
    return this.recovers(withinMs, isLasting);
  }

  async judge(fault: Fault): Promise<Outcome> {
    const deadline = performance.now() + HEAL_MS;
    if (await this.recovers(0)) return { verdict: 'healed', detail: '' };
    const early = this.#advice ?? '';
    const isNamed = (advice: string) => fault.clues.some((clue) => advice.includes(clue));
    // A message that names the damage need not be waited out.
    if (!isNamed(early) && (await this.heals(deadline - performance.now())))
      return { verdict: 'healed', detail: early };
    const advice = this.#advice;
    // The status on the server must also know of a joined node's fault.
    if (!advice || !(await complaintOf(this.#cluster.server))) {
      const failure = await this.#failure();
      if (failure && !(await complaintOf(this.#cluster.server))) return { verdict: 'GREEN', detail: failure };
      if (!advice) return { verdict: 'NO REMEDY', detail: failure ?? 'the application took over two minutes' };
    }
    const commands = commandsIn(advice);
    if (commands.length === 0 && !isNamed(advice)) return { verdict: 'NO REMEDY', detail: advice };
    const said = commands.length > 0 ? await this.#paste(commands) : await this.#machine.sh('bash', fault.undo);
    if (await this.recovers(HEAL_MS)) return { verdict: commands.length > 0 ? 'repaired' : 'put back', detail: advice };
    return { verdict: 'NO REMEDY', detail: [advice, said, this.#advice ?? (await this.#failure())].join('\n') };
  }

  async #paste(commands: readonly string[]): Promise<string> {
    let said = '';
    for (const command of commands) {
      const { stdout, stderr } = await (command.startsWith('kubectl') ? this.#cluster.server : this.#machine).attempt(
        command,
      );
      said += stdout + stderr;
    }
    // A repair states this cost.
    if (/image load|load\w* .*again/.test(said)) await this.#machine.attempt('skiff image load busybox.tar');
    return said;
  }

  #failure(): Promise<string | undefined> {
    return this.#cluster.requireWorking(this.#machine).then(
      () => undefined,
      (error: unknown) => (error instanceof DataLoss ? Promise.reject(error) : messageOf(error)),
    );
  }

  async #complaint(): Promise<string | undefined> {
    const { server } = this.#cluster;
    return (await complaintOf(this.#machine)) ?? (this.#machine === server ? undefined : complaintOf(server));
  }
}
