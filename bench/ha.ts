/** `npm run bench -- ha [RUNS]`: three servers and an agent from nothing, each on a machine of its own, and changes of their settings. */
import { Lan } from '../test/support/hosts/machines.ts';
import { median, printTable } from './table.ts';

const TARGET_SECONDS = 30;

const [given = '3'] = process.argv.slice(2);
if (!/^[1-9]\d*$/.test(given)) throw new Error('usage: npm run bench -- ha [RUNS]');

const times = new Map<string, number[]>();

async function timed(step: string, work: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  await work();
  times.set(step, [...(times.get(step) ?? []), (performance.now() - start) / 1000]);
}

const PLAIN = 'skiff up, without etcd';

for (let run = 0; run < Number(given); run++) {
  await using lan = await Lan.create();
  const plain = await lan.add('plain');
  // Builds the checkout if need be.
  await plain.sh('skiff version');
  await timed(PLAIN, () => plain.sh('skiff up'));
  await plain.powerOff();
  const [first, second, third] = [await lan.add('server1'), await lan.add('server2'), await lan.add('server3')];
  const agent = await lan.add('agent1');
  await timed(`All four (target: ${TARGET_SECONDS} s)`, async () => {
    await timed('skiff up --ha', () => first.sh('skiff up --ha'));
    await timed('Token and second server', () => second.join(first, 'server'));
    await timed('Token and third server', () => third.join(first, 'server'));
    await timed('Token and agent', () => agent.join(first, 'agent'));
  });
  await timed('A setting reaches the three servers', () => second.sh('skiff up --tls-san api.test'));
  await timed('A setting that also restarts the four agents (target: 60 s)', () =>
    second.sh('skiff up --server-flag feature-gates=ContainerCheckpoint=false'),
  );
  await first.sh('skiff status');
}

const base = median(times.get(PLAIN) ?? []);
printTable([
  ['Step', 'Median', 'Ratio to the first row'],
  ...[...times].map(([step, all]) => [step, `${median(all).toFixed(1)} s`, (median(all) / base).toFixed(2)]),
]);
