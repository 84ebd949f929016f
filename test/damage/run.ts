// The damage sweep: see README.md.

import { parseArgs } from 'node:util';
import { DataLoss } from './application.ts';
import { startCluster } from './cluster.ts';
import { faultsOf } from './faults.ts';
import { type Outcome, Trial } from './trial.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    shard: { type: 'string', default: '1/1' },
    list: { type: 'boolean' },
  },
});
const [shard = 0, shards = 0] = values.shard.split('/').map(Number);
if (!(shard >= 1 && shard <= shards)) throw new Error('--shard must be N/M, such as 2/3.');
const only = new RegExp(values.only);
/** A group that takes longer is tried fault by fault. */
const GROUP_MS = 75_000;
const EVIDENCE = `set +e; { skiff status; kubectl get pods; tail -n25 /var/lib/skiff/{logs/{server,agent},containerd/containerd}.log; } 2>&1 |
  cut -c-500 | sed 's/^/          | /'`;
const isFailure = (verdict: string) => verdict === verdict.toUpperCase();

type Role = 'server' | 'agent';
let cluster = await startCluster();
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void cluster[Symbol.asyncDispose]().finally(() => process.exit(1)));
const verdicts: string[] = [];

/** The joined node gets the faults of a node, and the server those that only it can have. Both have their disks filled. */
async function plan(): Promise<{ role: Role; names: string[] }[]> {
  const [ofAgent, ofServer] = [await faultsOf(cluster.agent), await faultsOf(cluster.server)];
  const plain = (name: string) => name.replace(/(?<![a-z])(one|two)(?![a-z])/g, '');
  const known = new Set(ofAgent.filter(({ name }) => !name.startsWith('fill')).map(({ name }) => plain(name)));
  const byRole = [
    ['agent', ofAgent],
    ['server', ofServer.filter(({ name }) => !known.has(plain(name)))],
  ] as const;
  return byRole
    .flatMap(([role, faults]) => {
      const groups = Map.groupBy(
        faults.filter(({ name }) => only.test(`${role}: ${name}`)),
        ({ group }) => group,
      );
      return [...groups.values()].map((group) => ({ role, names: group.map(({ name }) => name) }));
    })
    .filter((_, i) => i % shards === shard - 1);
}

async function renew(): Promise<void> {
  await cluster[Symbol.asyncDispose]();
  cluster = await startCluster();
}

async function attempt(role: Role, names: readonly string[]): Promise<void> {
  // Pods and processes have other IDs after each repair.
  const find = async () => (await faultsOf(cluster[role])).filter(({ name }) => names.includes(name));
  let faults = await find();
  if (faults.length < names.length) faults = await renew().then(find);
  for (const name of names) if (!faults.some((fault) => fault.name === name)) record('absent', `${role}: ${name}`);
  const [first] = faults;
  if (!first) return;
  const [trial, startedAt] = [new Trial(cluster, cluster[role]), performance.now()];
  for (const { script } of faults) await cluster[role].sh('bash -e', script);
  const judge = async (): Promise<Outcome | undefined> => {
    if (faults.length === 1) return trial.judge(first);
    return (await trial.heals(GROUP_MS)) ? { verdict: 'healed', detail: '' } : undefined;
  };
  const outcome = await judge().catch((error: unknown): Outcome => {
    if (error instanceof DataLoss) return { verdict: 'DATA LOST', detail: error.message };
    throw error;
  });
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  if (outcome)
    for (const { name } of faults) record(outcome.verdict, `${role}: ${name} (${seconds} s)`, outcome.detail);
  if (outcome && isFailure(outcome.verdict)) console.log((await cluster[role].attempt(EVIDENCE)).stdout);
  // A repair has replaced the damaged files, and the saved ones no longer fit.
  if (outcome?.verdict === 'repaired') return;
  for (const { undo } of faults) await cluster[role].attempt('bash', undo ?? '');
  const isIntact = outcome?.verdict === 'healed' || outcome?.verdict === 'put back';
  const isUsable = first.undo && (isIntact || (await trial.recovers(0).catch(() => false)));
  if (!isUsable) await renew();
  if (!outcome) for (const { name } of faults) await attempt(role, [name]);
}

function record(verdict: string, what: string, detail = ''): void {
  verdicts.push(verdict);
  console.log(`${verdict.padEnd(9)} ${what}${detail && `\n${detail.trim().replace(/^/gm, '            ')}`}`);
}

try {
  for (const { role, names } of await plan())
    if (values.list) console.log(`${role}: ${names.join('\n  ')}`);
    else await attempt(role, names);
} finally {
  await cluster[Symbol.asyncDispose]();
}
const failed = verdicts.filter(isFailure).length;
const absent = verdicts.filter((verdict) => verdict === 'absent').length;
console.log(`${verdicts.length - failed - absent} passed, ${failed} failed, ${absent} skipped`);
process.exitCode = failed > 0 ? 1 : 0;
