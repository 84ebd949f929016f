// Runs a command while faults strike.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Chance } from '../fuzz/chance.ts';
import type { CommandResult, Host } from '../support/hosts/host.ts';
import { type Database, patiently } from './database.ts';
import type { Strike } from './scenario.ts';
import type { MachineNode, NativeSite } from './site.ts';

export interface Stage {
  readonly site: NativeSite;
  /** The node that the command reads from or writes to. */
  readonly node: MachineNode;
  readonly database: Database;
  readonly chance: Chance;
  note(text: string): void;
}

export interface Outcome {
  /** Two if a command ran concurrently. */
  readonly results: readonly CommandResult[];
  /** Those that came while the command ran. A full disk counts only if the command then failed. */
  readonly hits: readonly Strike[];
}

const HUNG_MS = 360_000;
const killDaemon = (host: Host, name: string) =>
  host.sh(`kill -9 $(grep -om1 '^[0-9]*' /run/skiff/${name}.pid.command)`);

export async function runNoted({ site, note }: Stage, command: string, prefix = ''): Promise<CommandResult> {
  note(`$ ${command}`);
  const result = await Promise.race([
    site.operator.attempt(prefix + command),
    sleep(HUNG_MS, undefined, { ref: false }),
  ]);
  if (!result) throw new Error(`${command} hangs`);
  note(`exit code ${result.code}\n${result.stdout}${result.stderr}`.trim());
  return result;
}

/** Afterwards the disks have room again, and killed daemons are back. */
export async function runUnder(
  stage: Stage,
  command: string,
  strikes: readonly Strike[],
  usualMs: number,
): Promise<Outcome> {
  const { site, node, database, chance } = stage;
  const [ended, endedFile] = [new AbortController(), `${node.machine.dir}/ended`];
  const others: CommandResult[] = [];
  const inflict: Record<Strike['kind'], () => Promise<unknown>> = {
    'killed command': () => site.operator.attempt('kill -9 $(cat command.pid)'),
    'killed agent': () => killDaemon(node.machine, 'agent'),
    'killed server': () => killDaemon(site.operator, 'server'),
    'full target': () => site.target.fill(chance.pick([0, 64, 256])),
    'full node disk': () => node.disk.fill(chance.pick([0, 4096])),
    'concurrent command': async () => others.push(await runNoted(stage, command)),
  };
  async function waitFor({ phase, moment }: Strike): Promise<boolean> {
    if (moment !== 'critical') return sleep(moment * usualMs, true, { signal: ended.signal }).catch(() => false);
    const { code } = await node.machine.attempt(`${database.prelude}
      is_due() { ${phase === 'backup' ? 'is_paused' : 'is_stopped'} || test -e ${endedFile}; }; await is_due`);
    // The volumes are switched some time after the pod has stopped.
    if (phase === 'restore') await sleep(chance.below(1000));
    return code === 0 && !ended.signal.aborted;
  }
  await site.operator.sh(`rm -f command.pid ${endedFile}`);
  const struck: Strike[] = [];
  const [result] = await Promise.all([
    runNoted(stage, command, 'echo $$ >command.pid; exec ').finally(() => {
      ended.abort();
      return site.operator.sh(`touch ${endedFile}`);
    }),
    ...strikes.map(async (strike) => {
      if (!(await waitFor(strike))) return;
      stage.note(`! ${strike.kind}`);
      struck.push(strike);
      await inflict[strike.kind]();
    }),
  ]);
  if (struck.some(({ kind }) => kind.startsWith('full')))
    for (const disk of [site.target, node.disk]) await disk.makeRoom();
  if (struck.some(({ kind }) => kind === 'killed agent' || kind === 'killed server'))
    await patiently(() => site.operator.sh(`kubectl get --raw /api/v1/nodes/${node.name}/proxy/healthz`));
  const hasHit = ({ kind }: Strike) =>
    kind === 'killed command' ? result.code === -1 : !kind.startsWith('full') || result.code > 0;
  return { results: [result, ...others], hits: struck.filter(hasHit) };
}
