import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { FaultyClient } from '../../../../test/support/faulty-client.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { namespaces, nodes, type Pod, type PodStatus, pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { metricsText, Registry } from '../../../lib/metrics.ts';
import { startPodGarbageCollector } from './pod-garbage-collector.ts';

let cluster: TestCluster;
let metrics: Registry;
beforeEach(async () => {
  metrics = new Registry();
  cluster = await testCluster((context) => startPodGarbageCollector({ ...context, metrics }, 2));
});
afterEach(() => cluster.stop());

const pod = (name: string, nodeName?: string, finalizers: readonly string[] = []): Draft<Pod> =>
  podDraft(name, { ...(nodeName && { nodeName }) }, { finalizers });
const names = async () => (await cluster.list(pods)).map(({ metadata }) => metadata.name).sort();
const remove = async (name: string) => {
  await cluster.client.resource(pods).delete(NAMESPACE, name);
  await cluster.quiet();
};
const hold = ['example.com/hold'];

test('fails and deletes the pods of a deleted node after 40 seconds', async () => {
  await cluster.node('n');
  await cluster.create(pods, pod('p', 'n'));
  await cluster.create(pods, pod('held', 'n', hold));
  await cluster.client.resource(nodes).delete('', 'n');
  await cluster.quiet();
  await cluster.advance(39_000);
  expect(await names()).toEqual(['held', 'p']);
  await cluster.advance(1000);
  expect(await names()).toEqual(['held']);
  const { status, metadata } = await cluster.get(pods, 'held');
  expect(metadata.deletionTimestamp).toBeDefined();
  expect(status.phase).toBe('Failed');
  expect(status.conditions).toContainEqual(
    expect.objectContaining({
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'DeletionByPodGC',
      message: 'PodGC: node no longer exists',
    }),
  );
});

test('keeps pods whose node appears in time', async () => {
  await cluster.create(pods, pod('p', 'n'));
  await cluster.advance(30_000);
  await cluster.node('n');
  await cluster.advance(60_000);
  expect(await names()).toEqual(['p']);
  expect((await cluster.get(pods, 'p')).status.phase).toBe('Pending');
});

test('marks unscheduled terminating pods as Failed', async () => {
  await cluster.create(pods, pod('p', undefined, hold));
  await remove('p');
  expect((await cluster.get(pods, 'p')).status).toMatchObject({ phase: 'Failed' });
});

test('force-deletes terminating pods once an out-of-service node is not ready', async () => {
  await cluster.node('n', {}, [{ key: 'node.kubernetes.io/out-of-service', value: 'x', effect: 'NoExecute' }]);
  const ready = (status: string) =>
    cluster.client
      .resource(nodes)
      .patch(
        '',
        'n',
        { type: 'strategic', body: { status: { conditions: [{ type: 'Ready', status }] } } },
        { subresource: 'status' },
      )
      .then(() => cluster.quiet());
  await ready('True');
  await cluster.create(pods, pod('going', 'n'));
  await cluster.create(pods, pod('staying', 'n'));
  await remove('going');
  expect(await names()).toEqual(['going', 'staying']);
  await ready('Unknown');
  expect(await names()).toEqual(['staying']);
});

test('deletes terminated pods above the threshold, evicted and oldest first', async () => {
  await cluster.node('n');
  const end = async (name: string, status: Draft<PodStatus>) => {
    await cluster.create(pods, pod(name, 'n'));
    await cluster.report(name, status);
    await cluster.advance(1000);
  };
  await end('old', { phase: 'Succeeded' });
  await end('young', { phase: 'Failed' });
  await end('evicted', { phase: 'Failed', reason: 'Evicted' });
  await cluster.create(pods, pod('running', 'n'));
  await cluster.advance(20_000);
  expect(await names()).toEqual(['old', 'running', 'young']);
  await end('new', { phase: 'Succeeded' });
  await cluster.advance(20_000);
  expect(await names()).toEqual(['new', 'running', 'young']);
});

test('the 40 seconds count from the last deletion of the node, without a suspension', async () => {
  await cluster.node('n');
  await cluster.create(pods, pod('p', 'n'));
  await cluster.client.resource(nodes).delete('', 'n');
  await cluster.advance(30_000);
  await cluster.node('n');
  await cluster.client.resource(nodes).delete('', 'n');
  await cluster.advance(20_000);
  cluster.clock.jump(3_600_000);
  await cluster.advance(19_000);
  expect(await names()).toEqual(['p']);
  await cluster.advance(1000);
  expect(await names()).toEqual([]);
});

test('a pod whose deletion is refused does not hold up the others', async () => {
  await cluster.stop();
  cluster = await testCluster((context) => {
    const client = new FaultyClient({
      server: () => context.client,
      clock: context.clock,
      onWrite: (call, send) => (call.name === 'a' ? Promise.reject(new Error('denied by a webhook')) : send()),
    });
    return startPodGarbageCollector({ ...context, client });
  });
  for (const name of ['a', 'b']) await cluster.create(pods, pod(name, 'gone'));
  await cluster.advance(40_000);
  expect(await names()).toEqual(['a']);
});

test('counts deletions for as long as their namespace exists', async () => {
  const api = cluster.client.resource(namespaces);
  await api.create('', { metadata: { name: 'gone' } });
  await cluster.client.resource(pods).create('gone', pod('p', 'n'));
  await cluster.quiet();
  await cluster.advance(40_000);
  expect(metricsText(metrics)).toContain('{namespace="gone",reason="orphaned"} 1');
  await api.delete('', 'gone');
  await api.updateSubresource('', 'gone', 'finalize', { ...(await api.get('', 'gone')), spec: { finalizers: [] } });
  await cluster.quiet();
  expect(metricsText(metrics)).toBe('');
});
