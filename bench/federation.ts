/** The latency of a federation, and the cost of its hub. See README.md. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { deployments } from '../src/kube/api/apps/v1.gen.ts';
import { workload } from '../test/support/federation.ts';
import { converge, type Federation, now, withFederation } from './federation-hub.ts';
import { cpuSeconds, peakResidentBytes } from './server.ts';
import { megabytes, printTable } from './table.ts';

const { values } = parseArgs({
  options: { members: { type: 'string', default: '30' }, deployments: { type: 'string', default: '1000' } },
});
const IDLE_SECONDS = 10;

/** The median time from the start of a write on the hub until `members` members have stored the change. */
async function latency({ hub, arrival }: Federation, members: number, first: number): Promise<string> {
  const times: number[] = [];
  for (let replicas = first; times.length < 41; replicas++) {
    const start = now();
    await hub
      .resource(deployments)
      .patch('default', 'probe', { type: 'apply', body: workload('probe', replicas) }, { fieldManager: 'bench' });
    for (let i = 1; i < members; i++) await arrival();
    times.push((await arrival()) - start);
    await sleep(150);
  }
  return `${times.sort((a, b) => a - b)[20]?.toFixed(1)} ms`;
}

async function hubRow(federation: Federation, count: number): Promise<string[]> {
  const { server } = federation;
  const { seconds, busy } = await converge(federation, count);
  await sleep(15_000);
  const before = cpuSeconds(server.pid);
  await sleep(IDLE_SECONDS * 1000);
  const idle = (100 * (cpuSeconds(server.pid) - before)) / IDLE_SECONDS;
  return [
    `${seconds.toFixed(1)} s`,
    `${busy.toFixed(1)} s`,
    megabytes(peakResidentBytes(server.pid)),
    `${idle.toFixed(1)} %`,
  ];
}

await withFederation(3, async (federation) => {
  console.log(`A change reaches three members in ${await latency(federation, 3, 1)} (median of 41).`);
  federation.relay.partitioned = true;
  console.log(`With one of them partitioned, it reaches the other two in ${await latency(federation, 2, 100)}.\n`);
});
const [members, count] = [Number(values.members), Number(values.deployments)];
const rows = [['members', 'Deployments', 'converged', 'hub CPU', 'peak memory', 'idle CPU']];
for (const size of [Math.ceil(count / 10), count])
  rows.push([
    String(members),
    String(size),
    ...(await withFederation(members, (federation) => hubRow(federation, size))),
  ]);
printTable(rows);
