import { expect, test } from 'vitest';
import { clusterWith, podSpec } from '../../../../test/support/restore-fixture.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';

const service = (ip: string, nodePort: number, port = 80) =>
  `spec: { type: NodePort, clusterIP: ${ip}, clusterIPs: [${ip}], ports: [{ port: ${port}, nodePort: ${nodePort} }] }`;
const addressesOf = (object: unknown) => [
  fieldOf(object, 'spec', 'clusterIP'),
  /"nodePort":(\d+)/.exec(JSON.stringify(fieldOf(object, 'spec')))?.[1],
];

test.each([
  ['10.96.0.8', 30008, true, true],
  ['10.96.0.9', 30008, false, true],
  ['10.96.0.8', 30009, true, false],
  ['10.1.0.1', 20000, false, false],
])('a Service with %s and port %i keeps its address: %s, and its port: %s', async (ip, port, keepsIp, keepsPort) => {
  const { restore, get } = await clusterWith({ 'Service other': service('10.96.0.9', 30009) });
  const lines = await restore({ 'Service s': service(ip, port) });
  const [newIp, newPort] = addressesOf(await get('Service s'));
  expect([newIp === ip, newPort === String(port)]).toEqual([keepsIp, keepsPort]);
  expect(lines.slice(2)).toEqual([
    ...(keepsIp ? [] : [`Note: Service default/s has the cluster IP ${newIp} in place of ${ip}.`]),
    ...(keepsPort ? [] : [`Note: Service default/s has the node ports ${newPort} in place of ${port}.`]),
  ]);
});

test('a replaced Service keeps what this cluster has allocated, unless it must be created anew', async () => {
  const { restore, get } = await clusterWith({ 'Service s': service('10.96.0.9', 30009) });
  const { uid } = (await get('Service s')).metadata;
  await restore({ 'Service s': service('10.96.0.8', 30008, 81) });
  expect(await get('Service s')).toMatchObject({
    metadata: { uid },
    spec: { clusterIP: '10.96.0.9', ports: [{ port: 81, nodePort: 30009 }] },
  });
  expect((await restore({ 'Service s': 'spec: { clusterIP: None }' })).slice(2)).toEqual([]);
  expect(addressesOf(await get('Service s'))).toEqual(['None', undefined]);
});

test('an invalid Service fails with the cause, after it has given up its addresses', async () => {
  const { restore } = await clusterWith({});
  expect((await restore({ 'Service s': service('10.1.0.1', 20000, 0) })).join('\n')).toMatch(
    /not restored:\n {2}Service default\/s: .*spec.ports\[0\].port/,
  );
});

test('an immutable kind that has data of its own is never deleted', async () => {
  const set = (name: string) => ({
    'StatefulSet s': `spec: { selector: { matchLabels: { a: ${name} } }, template: { metadata: { labels: { a: ${name} } }, spec: { ${podSpec()} } } }`,
  });
  const { restore, get, create } = await clusterWith({});
  const lines = await restore(set('old'), { beforeChanges: () => create(set('new')) });
  expect([lines.join('\n'), (await get('StatefulSet s')).spec]).toMatchObject([
    expect.stringMatching(/not restored:\n {2}StatefulSet default\/s: .*invalid/),
    { selector: { matchLabels: { a: 'new' } } },
  ]);
});
