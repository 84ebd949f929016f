/** The CPU that the metrics history costs: an idle node with the add-on on and off in turn. See ../README.md. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client } from '../load.ts';
import { anonymousBytes } from '../server.ts';
import { Pods } from './pods.ts';
import { onPrivateHost } from './testbed.ts';
import { percentOfCore } from './usage.ts';

const { values: flags } = parseArgs({
  options: { pods: { type: 'string', default: '100' }, seconds: { type: 'string', default: '60' } },
});
const [count, seconds] = [Number(flags.pods), Number(flags.seconds)];
if (!(Number.isInteger(count) && count >= 0 && count <= 110)) throw new Error('--pods must be from 0 to 110');
if (!(seconds > 0 && seconds % 15 === 0)) throw new Error('--seconds must be a multiple of 15, the sampling interval');
const WARM_UP_MS = 30_000;
const SWITCH_MS = 2_000;

await onPrivateHost(async (testbed) => {
  const { server } = testbed;
  const agent = await testbed.startAgent();
  if (count > 0) await (await Pods.watch(server.url)).start(count);
  await sleep(WARM_UP_MS);
  const client = new Client(server.url);
  const { body } = await client.request('GET', '/apis/history.skiff.dev/v1/podhistories');
  client.close();
  if (JSON.parse(String(body)).items.length !== count) throw new Error('not every pod has a history');
  const table = [];
  let difference = 0;
  // On, off, off, on: a steady drift cancels out.
  for (const command of ['enable', 'disable', 'disable', 'enable']) {
    const settings = { metadata: { name: 'skiff-addons' }, data: { 'metrics-history': `${command}d` } };
    const writer = new Client(server.url);
    const path = '/api/v1/namespaces/kube-system/configmaps/skiff-addons?fieldManager=bench';
    const applied = { apiVersion: 'v1', kind: 'ConfigMap', ...settings };
    const { status } = await writer.request('PATCH', path, applied, { 'content-type': 'application/apply-patch+yaml' });
    writer.close();
    if (status >= 300) throw new Error(`cannot ${command} the add-on: ${status}`);
    await sleep(SWITCH_MS);
    const [ofAgent = 0, ofServer = 0] = await percentOfCore([agent.pids, server.pids], seconds);
    difference += ((command === 'enable' ? 1 : -1) * (ofAgent + ofServer)) / 2;
    table.push({
      history: `${command}d`,
      'agent, % of a core': Number(ofAgent.toFixed(3)),
      'server, % of a core': Number(ofServer.toFixed(3)),
      'server, anonymous MB': Math.round(anonymousBytes(server.pid) / 2 ** 20),
    });
  }
  console.table(table);
  console.log(`The history of ${count} pods costs ${difference.toFixed(2)} % of a core (target: under 0.5 %).`);
});
