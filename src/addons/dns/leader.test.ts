import { expect, onTestFinished, test } from 'vitest';
import { memoryControlPlane } from '../../../test/support/memory-control-plane.ts';
import { daemonsets } from '../../kube/api/apps/v1.gen.ts';
import { configmaps, events, services } from '../../kube/api/core/v1.gen.ts';
import { dns } from './addon.ts';
import { checkDns } from './status-checks.ts';

const patiently = { timeout: 20_000 };

async function start() {
  const cluster = await memoryControlPlane({ available: [dns], disabled: [], serviceClusterIpRange: '10.96.0.0/16' });
  onTestFinished(() => cluster.stop());
  return cluster.client;
}

test('reports each line that is not honoured as an event and in the status, until it is corrected', async () => {
  const client = await start();
  const maps = client.resource(configmaps);
  const data = { 'a.server': 'corp {\n  file db.corp\n  prometheus\n}' };
  await maps.create('kube-system', { metadata: { name: 'coredns-custom' }, data });
  const warnings = async () => (await client.resource(events).list('kube-system')).items.map(({ message }) => message);
  await expect
    .poll(warnings, patiently)
    .toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^a\.server, line 2 \(file db\.corp\): .* names in corp fail/),
        'a.server, line 3 (prometheus): Skiff has no prometheus plugin',
      ]),
    );
  await expect
    .poll(() => checkDns(client), patiently)
    .toMatchObject([{ message: expect.stringMatching(/^ConfigMap coredns-custom: a\.server, line 2.*1 more\)$/) }]);
  await maps.patch('kube-system', 'coredns-custom', { type: 'merge', body: { data: { 'a.server': '' } } });
  await expect.poll(() => checkDns(client), patiently).toEqual([]);
});

test('only a Service of kube-system that selects DNS on port 53 gets DNS pods', async () => {
  const client = await start();
  const create = (namespace: string, name: string, port: number) =>
    client.resource(services).create(namespace, {
      metadata: { name },
      spec: { selector: { 'k8s-app': 'kube-dns' }, ports: [{ port, protocol: 'TCP' }] },
    });
  const sets = async () => (await client.resource(daemonsets).list('')).items.map(({ metadata }) => metadata.name);
  await create('default', 'tenant', 53);
  await create('kube-system', 'metrics', 9153);
  await create('kube-system', 'upstream', 53);
  await expect.poll(sets, patiently).toEqual(['skiff-dns']);
  await client.resource(services).delete('kube-system', 'upstream');
  await expect.poll(sets, patiently).toEqual([]);
});
