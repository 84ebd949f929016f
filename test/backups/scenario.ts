// What a seed decides.
import { Chance } from '../fuzz/chance.ts';
import type { StorageClass } from './database.ts';

const DURING = ['killed command', 'killed agent', 'killed server', 'full node disk', 'concurrent command'] as const;
const LOSSES = ['lost volume', 'lost disk', 'lost node'] as const;

/** A fault that strikes while a command runs. */
export interface Strike {
  readonly kind: (typeof DURING)[number] | 'full target';
  readonly phase: 'backup' | 'restore';
  /** A share of the command's usual time, or the instant at which the database is paused or stopped. */
  readonly moment: number | 'critical';
}

export type Loss = (typeof LOSSES)[number];

export interface Scenario {
  readonly seed: number;
  readonly destination: 'file' | 'repository';
  readonly classes: readonly StorageClass[];
  readonly node: 'server' | 'agent';
  readonly restore: 'namespace' | 'missing' | 'all';
  readonly strikes: readonly Strike[];
  readonly isDamaged: boolean;
  readonly loss: Loss | undefined;
}

export function scenarioOf(seed: number): Scenario {
  const chance = new Chance(seed);
  const destination = chance.pick(['file', 'repository'] as const);
  const node = chance.pick(['server', 'agent'] as const);
  const classes = [0, 1].map(() => chance.pick(['standard', 'standard', 'sized'] as const));
  const isDamaged = chance.oneIn(4);
  const loss = chance.oneIn(3) ? chance.pick(LOSSES) : undefined;
  const isWhole = loss ? loss === 'lost node' && node === 'server' : chance.oneIn(6);
  const restore = isWhole ? 'all' : loss ? 'missing' : 'namespace';
  const strikes: Strike[] = [];
  while (strikes.length + Number(isDamaged) + Number(loss !== undefined) < 2) {
    const phase = chance.pick(['backup', 'restore'] as const);
    const kind = chance.pick([
      ...DURING,
      'killed command',
      phase === 'backup' ? 'full target' : 'killed agent',
    ] as const);
    // A whole cluster is stopped for its restore.
    if (phase === 'restore' && isWhole && (kind === 'killed agent' || kind === 'killed server')) continue;
    if (strikes.some((other) => other.kind === kind && other.phase === phase)) continue;
    const isCritical = (phase === 'backup' || restore === 'namespace') && chance.oneIn(3);
    strikes.push({ kind, phase, moment: isCritical ? 'critical' : (10 + chance.below(85)) / 100 });
  }
  return { seed, destination, classes, node, restore, strikes, isDamaged, loss };
}

export function describeScenario({ destination, classes, node, restore, strikes, isDamaged, loss }: Scenario): string {
  const faults = strikes.map(({ kind, phase, moment }) => `${kind} in ${phase} at ${moment}`);
  if (isDamaged) faults.push('damage');
  if (loss) faults.push(loss);
  return `${destination}, ${classes.join('+')} on the ${node}, --${restore}: ${faults.join('; ')}`;
}
