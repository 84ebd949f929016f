// Tests a scheduler plugin in a cluster with simulated nodes.
import { join } from 'node:path';
import { nodes, pods, startCluster, type TestCluster } from 'skiff/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';

let cluster: TestCluster;
let namespace: string;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, schedulerConfig: join(import.meta.dirname, 'scheduler.yaml') });
  namespace = await cluster.createNamespace();
  for (const [node, price] of ['30', '10', '20'].entries()) await setPrice(node, price);
});
afterAll(() => cluster.stop());

function setPrice(node: number, price: string) {
  const body = { metadata: { labels: { 'example.com/price': price } } };
  return cluster.client.resource(nodes).patch('', cluster.nodes.names[node] ?? '', { type: 'merge', body });
}

const create = (name: string, annotations = {}) =>
  cluster.client
    .resource(pods)
    .create(namespace, { metadata: { name, annotations }, spec: { containers: [{ name: 'c', image: 'i' }] } });
const get = (name: string) => cluster.client.resource(pods).get(namespace, name);
const nodeOf = (name: string) => cluster.waitFor(async () => (await get(name)).spec.nodeName);

test('schedules pods on the cheapest node', async () => {
  for (const name of ['a', 'b', 'c']) {
    await create(name);
    expect(await nodeOf(name)).toBe(cluster.nodes.names[1]);
  }
});

test('keeps a pod Pending until a node is within its maximum price', async () => {
  await create('thrifty', { 'example.com/max-price': '5' });
  const message = await cluster.waitFor(async () => (await get('thrifty')).status.conditions?.[0]?.message);
  expect(message).toContain('0/3 nodes are available: 3 node(s) were too expensive.');
  await setPrice(0, '4');
  expect(await nodeOf('thrifty')).toBe(cluster.nodes.names[0]);
});
