import type { Minor } from '../../src/lib/kubernetes-version.ts';
import { Chance } from '../fuzz/chance.ts';
import { deletes } from './known/rule.ts';
import { cronJob, job } from './scenarios/batch.ts';
import { corner } from './scenarios/corners.ts';
import { daemonSet } from './scenarios/daemon-set.ts';
import { garbage } from './scenarios/garbage.ts';
import { quota } from './scenarios/quota.ts';
import { deployment, replicaSet, replicationController } from './scenarios/replicas.ts';
import { Script } from './scenarios/script.ts';
import { service } from './scenarios/service.ts';
import { statefulSet } from './scenarios/stateful-set.ts';
import { volumes } from './scenarios/volumes.ts';
import { startSkiff } from './skiff.ts';
import { isCompared, type Sequence } from './steps.ts';
import { Templates } from './templates.ts';

/** Consecutive seeds take these in turn. */
const scenarios = [
  deployment,
  statefulSet,
  job,
  daemonSet,
  service,
  replicaSet,
  volumes,
  cronJob,
  deployment,
  statefulSet,
  job,
  daemonSet,
  garbage,
  quota,
  deployment,
  replicationController,
  corner,
];

export async function generate(minor: Minor, first: number, count: number, wanted: RegExp): Promise<Sequence[]> {
  await using skiff = await startSkiff(minor, 0);
  // Pods need the default ServiceAccount.
  await skiff.settle(() => 0);
  const sequences: Sequence[] = [];
  for (let seed = first; seed < first + count; seed++) {
    const chance = new Chance(seed);
    const scenario = scenarios[seed % scenarios.length] ?? deployment;
    if (!wanted.test(scenario.name)) continue;
    const script = new Script(chance, new Templates(skiff.client, minor, chance));
    await scenario(script, Math.floor(seed / scenarios.length));
    const { rounds } = script;
    const handovers = [...rounds.keys()].filter((i) => i > 1 && isCompared(rounds, i));
    // A revision that Skiff created again would have another hash than the peer's pods.
    const earliest = rounds.findLastIndex((steps) => deletes(steps, 'ControllerRevision'));
    const handover = Math.max(earliest, chance.pick(handovers.slice(0, -2)));
    sequences.push({ seed, scenario: scenario.name, rounds, handover });
  }
  return sequences;
}
