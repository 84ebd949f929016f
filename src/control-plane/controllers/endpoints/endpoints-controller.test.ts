import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../test/support/pods.ts';
import { endpoints, type PodStatus, pods, type Service, services } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { InformerFactory } from '../../../kube/client/informer.ts';
import { startEndpointsController } from './endpoints-controller.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startEndpointsController);
});
afterEach(() => cluster.stop());

const service = (spec: Draft<Service['spec']> = {}): Draft<Service> => ({
  metadata: { name: 'web', labels: { team: 'a' } },
  spec: {
    clusterIP: '10.96.0.7',
    selector: { app: 'web' },
    ports: [
      { name: 'http', protocol: 'TCP', port: 80, targetPort: 'web' },
      { name: 'metrics', protocol: 'TCP', port: 9000, targetPort: 9001 },
    ],
    ...spec,
  },
});
const running = (ip: string, ready: boolean): Draft<PodStatus> => ({
  phase: 'Running',
  podIPs: [{ ip: 'fd00::5' }, { ip }],
  conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: '2026-01-01T00:00:09Z' }],
});
async function pod(name: string, ip: string, ready = true) {
  await cluster.create(
    pods,
    podDraft(
      name,
      { nodeName: 'n1', containers: [{ name: 'c', image: 'i', ports: [{ name: 'web', containerPort: 8080 }] }] },
      { labels: { app: 'web' } },
    ),
  );
  await cluster.report(name, running(ip, ready));
}
const web = () => cluster.get(endpoints, 'web');

test('separates ready and not-ready addresses', async () => {
  const { metadata } = await cluster.create(services, service());
  expect((await web()).metadata.annotations).toEqual({
    'endpoints.kubernetes.io/last-change-trigger-time': metadata.creationTimestamp,
  });
  expect((await web()).subsets ?? []).toEqual([]);
  await pod('a', '10.244.0.5');
  await pod('b', '10.244.0.6', false);
  const at = async (name: string, ip: string) => ({
    ip,
    nodeName: 'n1',
    targetRef: { kind: 'Pod', namespace: NAMESPACE, name, uid: (await cluster.get(pods, name)).metadata.uid },
  });
  const found = await web();
  expect(found.metadata.labels).toEqual({ team: 'a', 'endpoints.kubernetes.io/managed-by': 'endpoint-controller' });
  expect(found.subsets).toEqual([
    {
      addresses: [await at('a', '10.244.0.5')],
      notReadyAddresses: [await at('b', '10.244.0.6')],
      ports: [
        { name: 'http', port: 8080, protocol: 'TCP' },
        { name: 'metrics', port: 9001, protocol: 'TCP' },
      ],
    },
  ]);
  await cluster.client.resource(pods).delete(NAMESPACE, 'a');
  await cluster.quiet();
  expect((await web()).subsets?.[0]?.addresses).toBeUndefined();
});

test('leaves Endpoints as they are if only their order differs, as after a takeover from Kubernetes', async () => {
  await pod('a', '10.244.0.5');
  await pod('b', '10.244.0.6');
  // It lacks the named port, so there are two subsets.
  await cluster.create(pods, podDraft('c', { nodeName: 'n1' }, { labels: { app: 'web' } }));
  await cluster.report('c', running('10.244.0.7', true));
  await cluster.create(services, service());
  const written = await web();
  expect(written.subsets).toHaveLength(2);
  const subsets = written.subsets?.map((one) => ({ ...one, addresses: one.addresses?.toReversed() })).toReversed();
  const reordered = await cluster.client.resource(endpoints).update({ ...written, subsets });
  await cluster.quiet();
  const body = { metadata: { annotations: { a: 'b' } } };
  await cluster.client.resource(services).patch(NAMESPACE, 'web', { type: 'merge', body });
  await cluster.quiet();
  expect(await web()).toEqual(reordered);
});

test('a headless Service without ports has only addresses', async () => {
  await cluster.create(services, service({ clusterIP: 'None', ports: [], publishNotReadyAddresses: true }));
  await pod('a', '10.244.0.5', false);
  expect((await web()).metadata.labels?.['service.kubernetes.io/headless']).toBe('');
  expect((await web()).subsets).toEqual([{ addresses: [expect.objectContaining({ ip: '10.244.0.5' })] }]);
});

test('recreates deleted Endpoints, deletes them with their Service, and ignores others', async () => {
  await cluster.create(endpoints, { metadata: { name: 'mine' }, subsets: [] });
  await cluster.create(services, service());
  await cluster.client.resource(endpoints).delete(NAMESPACE, 'web');
  await cluster.quiet();
  expect((await cluster.list(endpoints)).map(({ metadata }) => metadata.name).sort()).toEqual(['mine', 'web']);
  await cluster.client.resource(services).delete(NAMESPACE, 'web');
  await cluster.quiet();
  expect((await cluster.list(endpoints)).map(({ metadata }) => metadata.name)).toEqual(['mine']);
});

test('truncates to 1000 addresses and sets the over-capacity annotation', async () => {
  const api = cluster.client.resource(pods);
  const spec = { nodeName: 'n1', containers: [{ name: 'c', image: 'i' }] };
  for (let i = 0; i <= 1000; i++) {
    await api.create(NAMESPACE, { metadata: { name: `p-${i}`, labels: { app: 'web' } }, spec });
    const body = { status: running(`10.244.${i >> 7}.${(i & 127) + 1}`, true) };
    await api.patch(NAMESPACE, `p-${i}`, { type: 'merge', body }, { subresource: 'status' });
  }
  await cluster.create(services, service());
  const { metadata, subsets } = await web();
  expect(subsets?.map(({ addresses }) => addresses?.length)).toEqual([1000]);
  expect(metadata.annotations?.['endpoints.kubernetes.io/over-capacity']).toBe('truncated');
});

test('keeps Endpoints without a Service that are deleted and created again while it starts', async () => {
  await cluster.stop();
  let finishStart = () => {};
  cluster = await testCluster((context) => {
    // Until the other informers start, events only fill the queue.
    const informers = new InformerFactory(context.client, context);
    const controller = startEndpointsController({ ...context, informers });
    informers.informer(endpoints).start();
    finishStart = () => informers.start();
    return { stop: () => controller.stop().then(() => informers.stop()) };
  });
  const mine = { metadata: { name: 'mine' }, subsets: [] };
  await cluster.create(endpoints, mine);
  await cluster.client.resource(endpoints).delete(NAMESPACE, 'mine');
  const again = await cluster.create(endpoints, mine);
  finishStart();
  await cluster.advance(5000);
  expect((await cluster.list(endpoints)).map(({ metadata }) => metadata.uid)).toEqual([again.metadata.uid]);
});
