import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { podDraft } from '../../../test/support/pods.ts';
import { customresourcedefinitions } from '../../kube/api/apiextensions/v1.gen.ts';
import { apiservices } from '../../kube/api/apiregistration/v1.gen.ts';
import { deployments } from '../../kube/api/apps/v1.gen.ts';
import { horizontalpodautoscalers } from '../../kube/api/autoscaling/v2.gen.ts';
import { usageAnnotations } from '../../kube/api/contracts/simulated-usage.ts';
import { pods } from '../../kube/api/core/v1.gen.ts';
import { isNotFound } from '../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../kube/api/machinery/resource.ts';
import { nodes as nodeMetrics, pods as podMetrics } from '../../kube/api/metrics/v1beta1.gen.ts';
import { formatTime } from '../../kube/schema/scalars/time.ts';
import { FakeClock, startCluster, type TestCluster } from '../../testing/cluster/index.ts';

let cluster: TestCluster;
const clock = new FakeClock();
beforeAll(async () => {
  cluster = await startCluster({ clock, nodes: 2 });
  await pod('a', { app: 'web' }, { cpu: '250m', memory: '64Mi' });
  await pod('b', { app: 'db' }, {});
  await running('a');
  await running('b');
});
afterAll(() => cluster.stop());

async function pod(name: string, labels: Record<string, string>, uses: { cpu?: string; memory?: string }) {
  const annotations = {
    ...(uses.cpu && { [usageAnnotations.cpu]: uses.cpu }),
    ...(uses.memory && { [usageAnnotations.memory]: uses.memory }),
  };
  const containers = ['one', 'two'].map((container) => ({ name: container, image: 'i' }));
  await cluster.client.resource(pods).create('default', podDraft(name, { containers }, { labels, annotations }));
}

const running = (name: string) =>
  cluster.waitFor(async () => {
    await clock.advance(100);
    const { status } = await cluster.client.resource(pods).get('default', name);
    return status.phase === 'Running' || undefined;
  });

describe('metrics.k8s.io', () => {
  it('reports pod usage per container', async () => {
    const { items } = await cluster.client.resource(podMetrics).list('default', { labelSelector: 'app=web' });
    expect(items).toMatchObject([
      {
        kind: 'PodMetrics',
        apiVersion: 'metrics.k8s.io/v1beta1',
        metadata: { name: 'a', namespace: 'default', labels: { app: 'web' } },
        timestamp: formatTime(clock.now()),
        window: '1s',
        containers: [
          { name: 'one', usage: { cpu: '250m', memory: '64Mi' } },
          { name: 'two', usage: { cpu: '250m', memory: '64Mi' } },
        ],
      },
    ]);
    const byField = { fieldSelector: 'metadata.name=b' };
    const [b, ...others] = (await cluster.client.resource(podMetrics).list('', byField)).items;
    expect([b?.metadata.name, others.length]).toEqual(['b', 0]);
  });

  it('reports node usage', async () => {
    const { items } = await cluster.client.resource(nodeMetrics).list('');
    expect(items.map(({ metadata }) => metadata.name)).toEqual(['node-0', 'node-1']);
    expect(items.map(({ usage }) => usage)).toContainEqual({ cpu: '500m', memory: '128Mi' });
  });

  it('returns NotFound for a missing pod', async () => {
    const get = (name: string) => cluster.client.resource(podMetrics).get('default', name);
    await expect(get('gone')).rejects.toThrow('pods "gone" not found');
    expect((await get('a')).metadata.name).toBe('a');
  });

  it('yields to a registered APIService, and resumes when it is deleted', async () => {
    const { client } = cluster;
    const listed = () =>
      client
        .resource(podMetrics)
        .list('default')
        .then(
          () => true,
          (error) => !isNotFound(error),
        );
    await client.resource(apiservices).create('', {
      metadata: { name: 'v1beta1.metrics.k8s.io' },
      spec: {
        group: 'metrics.k8s.io',
        version: 'v1beta1',
        service: { namespace: 'kube-system', name: 'metrics-server' },
        insecureSkipTLSVerify: true,
        groupPriorityMinimum: 100,
        versionPriority: 100,
      },
    });
    await expect.poll(listed).toBe(false);
    await client.resource(apiservices).delete('', 'v1beta1.metrics.k8s.io');
    await expect.poll(listed).toBe(true);
  });
});

describe('an autoscaler', () => {
  it('scales a Deployment by CPU usage without further setup', async () => {
    const labels = { app: 'busy' };
    const resources = { requests: { cpu: '100m' } };
    const annotations = { [usageAnnotations.cpu]: '90m' };
    await cluster.client.resource(deployments).create('default', {
      metadata: { name: 'busy' },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations }, spec: { containers: [{ name: 'c', image: 'i', resources }] } },
      },
    });
    await autoscale('apps/v1', 'Deployment', 'busy');
    const replicas = async () => (await cluster.client.resource(deployments).get('default', 'busy')).spec.replicas;
    await until(async () => (await replicas()) === 3);
  });

  it('scales a custom resource with a scale subresource', async () => {
    const schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } as const;
    const group = 'example.com';
    await cluster.client.resource(customresourcedefinitions).create('', {
      metadata: { name: `things.${group}` },
      spec: {
        group,
        scope: 'Namespaced',
        names: { plural: 'things', singular: 'thing', kind: 'Thing' },
        versions: [
          {
            name: 'v1',
            served: true,
            storage: true,
            schema: { openAPIV3Schema: schema },
            subresources: {
              scale: {
                specReplicasPath: '.spec.size',
                statusReplicasPath: '.status.size',
                labelSelectorPath: '.status.selector',
              },
              status: {},
            },
          },
        ],
      },
    });
    const type = { group, version: 'v1', resource: 'things', kind: 'Thing', namespaced: true } as const;
    const things = cluster.client.resource<KubeObject & { readonly spec: { readonly size: number } }>(type);
    await until(async () =>
      things.list('').then(
        () => true,
        () => false,
      ),
    );
    const kind = { apiVersion: `${group}/v1`, kind: 'Thing' };
    await things.create('default', { ...kind, metadata: { name: 'one' }, spec: { size: 1 } });
    const status = { size: 1, selector: 'app=web' };
    await things.patch('default', 'one', { type: 'merge', body: { status } }, { subresource: 'status' });
    await autoscale(`${group}/v1`, 'Thing', 'one', { type: 'AverageValue', averageValue: '200m' });
    await until(async () => (await things.get('default', 'one')).spec.size === 3);
  });

  async function autoscale(
    apiVersion: string,
    kind: string,
    name: string,
    target: object = { type: 'Utilization', averageUtilization: 50 },
  ): Promise<void> {
    const resource = { name: 'cpu', target: { type: '', ...target } };
    await cluster.client.resource(horizontalpodautoscalers).create('default', {
      metadata: { name },
      spec: { scaleTargetRef: { apiVersion, kind, name }, maxReplicas: 3, metrics: [{ type: 'Resource', resource }] },
    });
  }

  /** Advances the clock at the controller's sync period. */
  const until = (wanted: () => Promise<boolean>) =>
    cluster.waitFor(async () => {
      if (await wanted()) return true;
      await clock.advance(5000);
      return undefined;
    });
});
