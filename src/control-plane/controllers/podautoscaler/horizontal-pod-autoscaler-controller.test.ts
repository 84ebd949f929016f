import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  NAMESPACE,
  type TestCluster,
  testCluster,
  testClusterAt,
} from '../../../../test/support/controller-cluster.ts';
import { deployments } from '../../../kube/api/apps/v1.gen.ts';
import { type HorizontalPodAutoscalerSpec, horizontalpodautoscalers } from '../../../kube/api/autoscaling/v2.gen.ts';
import { pods, replicationcontrollers } from '../../../kube/api/core/v1.gen.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { parseLabelSelector } from '../../../kube/api/machinery/labels.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { MemberPods, MemberWorkload } from '../../../kube/component-base/member-pods.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { startDeploymentController } from '../deployment/deployment-controller.ts';
import { startReplicaSetController } from '../replicaset/replicaset-controller.ts';
import type { ControllerContext } from '../shared/context.ts';
import type { ExtensionResources } from '../shared/extensions.ts';
import { startHorizontalPodAutoscalerController } from './horizontal-pod-autoscaler-controller.ts';

let cluster: TestCluster;
/** CPU usage per pod in millicores; undefined means no metrics. */
let use: number | undefined;
/** Responses by request path, without the common prefix. */
let answers: Record<string, unknown>;
let asked: string[];
let whileAsking: (() => Promise<unknown>) | undefined;

const extensions: ExtensionResources = {
  resources: () => [],
  unknown: () => [],
  versions: (group) => (group === 'custom.metrics.k8s.io' ? ['v1beta2'] : ['v1beta1']),
  async ask(_account, _method, path) {
    asked.push(decodeURIComponent(path));
    await whileAsking?.();
    const url = new URL(path, 'https://api');
    const [, , , , , , ...rest] = url.pathname.split('/');
    if (rest[0] !== 'pods' || rest.length > 1) {
      const answer = answers[rest.join('/')];
      if (answer === undefined) throw errors.notFoundPath();
      return { items: answer };
    }
    const selector = parseLabelSelector(url.searchParams.get('labelSelector') ?? '');
    const all = (await cluster.list(pods)).filter(({ metadata }) => selector.matches(metadata.labels));
    const usage = { cpu: `${use}m`, memory: '100Mi' };
    const items = all.map(({ metadata }) => ({
      metadata: { name: metadata.name },
      timestamp: formatTime(cluster.clock.now()),
      window: '15s',
      containers: [{ name: 'c', usage }],
    }));
    return { items: use === undefined ? [] : items };
  },
};

/** How the Deployment runs in the members of a federation; undefined if it is no template. */
let federated: Pick<MemberWorkload, 'podsPerReplica' | 'incomplete'> | undefined;

/** Each member has pods like the cluster's own, at the CPU usage `memberUse`. */
let memberUse: number;
const members: MemberPods = {
  find: async () => undefined,
  list: async () => [],
  async workload() {
    if (!federated) return undefined;
    const own = await cluster.list(pods);
    const all = ['east', 'west']
      .slice(0, federated.podsPerReplica)
      .flatMap((member) =>
        own.map((pod) => ({ ...pod, metadata: { ...pod.metadata, name: `${pod.metadata.name}.${member}` } })),
      );
    const containers = [{ name: 'c', usage: { cpu: `${memberUse}m` } }];
    const items = all.map(({ metadata }) => ({
      metadata,
      timestamp: formatTime(cluster.clock.now()),
      window: '15s',
      containers,
    }));
    return { ...federated, pods: all, metrics: async () => ({ items }) };
  },
};

const startAutoscaler = (context: ControllerContext) =>
  startHorizontalPodAutoscalerController({ ...context, extensions, memberPods: { current: members } });

beforeEach(async () => {
  federated = undefined;
  use = undefined;
  answers = {};
  asked = [];
  whileAsking = undefined;
  cluster = await testCluster(startAutoscaler, startDeploymentController, startReplicaSetController);
});
afterEach(() => cluster.stop());

async function deployment(replicas: number, name = 'web'): Promise<void> {
  const labels = { app: name };
  const resources = { requests: { cpu: '100m' } };
  await cluster.create(deployments, {
    metadata: { name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i', resources }] } },
    },
  });
}

/** Targets 50% CPU utilization by default. */
const autoscaler = (spec: Draft<HorizontalPodAutoscalerSpec> = {}, name = 'hpa') =>
  cluster.create(horizontalpodautoscalers, {
    metadata: { name },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      maxReplicas: 10,
      metrics: [
        { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } },
      ],
      ...spec,
    },
  });

/** Marks all pods as ready since long before the CPU initialization period. */
async function settled(): Promise<void> {
  const startTime = formatTime(cluster.clock.now() - 3_600_000);
  for (const { metadata, status } of await cluster.list(pods)) {
    if (status.phase === 'Running') continue;
    const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: startTime }];
    await cluster.report(metadata.name, { phase: 'Running', startTime, conditions });
  }
}

/** Advances the clock in steps of the sync period. */
async function pass(seconds = 15): Promise<void> {
  for (let at = 0; at < seconds; at += 15) {
    await cluster.advance(15_000);
    await settled();
  }
}

const replicas = async () => (await cluster.get(deployments, 'web')).spec.replicas;
const status = async (name = 'hpa') => (await cluster.get(horizontalpodautoscalers, name)).status;
const conditions = async (name = 'hpa') =>
  (await status(name)).conditions?.map((one) => `${one.type}=${one.status} ${one.reason}: ${one.message}`);
const eventMessage = async () =>
  (await cluster.events()).filter((event) => !/^S(calingReplicaSet|uccessfulCreate|uccessfulDelete)/.test(event));

test('scales towards the target every 15 s, and down after five minutes of stabilization', async () => {
  await deployment(2);
  await settled();
  await autoscaler();
  use = 100;
  expect(await status()).toEqual({ desiredReplicas: 0, currentMetrics: null });
  await pass();
  expect(await replicas()).toBe(4);
  expect(await status()).toMatchObject({
    currentReplicas: 2,
    desiredReplicas: 4,
    lastScaleTime: formatTime(cluster.clock.now()),
    currentMetrics: [
      { type: 'Resource', resource: { name: 'cpu', current: { averageUtilization: 100, averageValue: '100m' } } },
    ],
  });
  expect(await conditions()).toEqual([
    'AbleToScale=True SucceededRescale: the HPA controller was able to update the target scale to 4',
    'ScalingActive=True ValidMetricFound: the HPA was able to successfully calculate a replica count from cpu resource utilization (percentage of request)',
    'ScalingLimited=False DesiredWithinRange: the desired count is within the acceptable range',
  ]);
  use = 50;
  await pass();
  expect(await conditions()).toContain('AbleToScale=True ReadyForNewScale: recommended size matches current size');
  use = 10;
  await pass(270);
  expect(await replicas()).toBe(4);
  expect(await conditions()).toContain(
    'AbleToScale=True ScaleDownStabilized: recent recommendations were higher than current one, applying the highest recent recommendation',
  );
  await pass(45);
  expect(await replicas()).toBe(1);
  expect(await eventMessage()).toEqual([
    'SuccessfulRescale: New size: 4; reason: cpu resource utilization (percentage of request) above target',
    'SuccessfulRescale: New size: 1; reason: All metrics below target',
  ]);
});

test('reports missing metrics in conditions and events', async () => {
  await deployment(1);
  await settled();
  await autoscaler();
  await pass();
  const why =
    'failed to get cpu utilization: unable to get metrics for resource cpu: no metrics returned from resource metrics API';
  expect(await conditions()).toEqual([
    "AbleToScale=True SucceededGetScale: the HPA controller was able to get the target's current scale",
    `ScalingActive=False FailedGetResourceMetric: the HPA was unable to compute the replica count: ${why}`,
  ]);
  expect(await status()).toMatchObject({ currentReplicas: 1, desiredReplicas: 0, currentMetrics: [{ type: '' }] });
  expect(await eventMessage()).toEqual([
    `FailedGetResourceMetric: ${why}`,
    `FailedComputeMetricsReplicas: invalid metrics (1 invalid out of 1), first error is: failed to get cpu resource metric value: ${why}`,
  ]);
});

test('reports a target that is missing or has no scale subresource', async () => {
  const refer = (apiVersion: string, kind: string) => ({ scaleTargetRef: { apiVersion, kind, name: 'web' } });
  await autoscaler({}, 'gone');
  await autoscaler(refer('example.com/v1', 'Thing'), 'unknown');
  await autoscaler(refer('apps/v1', 'DaemonSet'), 'unscalable');
  await pass();
  const able = async (name: string) => (await conditions(name))?.[0];
  const cannot = "AbleToScale=False FailedGetScale: the HPA controller was unable to get the target's current scale: ";
  expect(await able('gone')).toBe(`${cannot}deployments.apps "web" not found`);
  expect(await able('unknown')).toBe(`${cannot}no matches for kind "Thing" in group "example.com"`);
  expect(await able('unscalable')).toBe(`${cannot}the server could not find the requested resource`);
  expect(await eventMessage()).toContain('FailedGetScale: deployments.apps "web" not found');
});

test('enforces minReplicas and maxReplicas without metrics', async () => {
  await deployment(2);
  await autoscaler({ minReplicas: 3 });
  await pass();
  expect(await replicas()).toBe(3);
  await cluster.update(horizontalpodautoscalers, 'hpa', (hpa) => ({
    ...hpa,
    spec: { ...hpa.spec, minReplicas: 1, maxReplicas: 2 },
  }));
  await pass();
  expect(await replicas()).toBe(2);
  expect(asked).toEqual([]);
  expect(await eventMessage()).toEqual([
    'SuccessfulRescale: New size: 3; reason: Current number of replicas below Spec.MinReplicas',
    'SuccessfulRescale: New size: 2; reason: Current number of replicas above Spec.MaxReplicas',
  ]);
});

test('does not scale a target with zero replicas', async () => {
  await deployment(0);
  await autoscaler();
  await pass(30);
  expect(await replicas()).toBe(0);
  expect(await conditions()).toContain(
    'ScalingActive=False ScalingDisabled: scaling is disabled since the replica count of the target is zero',
  );
});

test('uses the largest proposal, and does not scale down while a metric is unavailable', async () => {
  await deployment(4);
  await settled();
  const target = { type: 'AverageValue', averageValue: '10' };
  await autoscaler({
    metrics: [
      { type: 'External', external: { metric: { name: 'queue', selector: { matchLabels: { q: 'a' } } }, target } },
      { type: 'Pods', pods: { metric: { name: 'rate' }, target } },
      {
        type: 'Object',
        object: {
          describedObject: { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name: 'main' },
          metric: { name: 'hits' },
          target: { type: 'Value', value: '100' },
        },
      },
    ],
    behavior: { scaleDown: { stabilizationWindowSeconds: 0 } },
  });
  answers = { queue: [{ value: '30' }, { value: '33' }], 'ingresses.networking.k8s.io/main/hits': [{ value: '50' }] };
  await pass();
  expect(asked).toContain('/apis/external.metrics.k8s.io/v1beta1/namespaces/test/queue?labelSelector=q=a');
  expect(asked).toContain('/apis/custom.metrics.k8s.io/v1beta2/namespaces/test/pods/*/rate?labelSelector=app=web');
  expect(await replicas()).toBe(7);
  expect(await status()).toMatchObject({
    currentMetrics: [
      { type: 'External', external: { current: { averageValue: '15750m' } } },
      { type: '' },
      { type: 'Object', object: { current: { value: '50' } } },
    ],
  });
  answers.queue = [{ value: '1' }];
  await pass(30);
  expect(await replicas()).toBe(7);
  const rate =
    'unable to get metric rate: unable to fetch metrics from custom metrics API: the server could not find the requested resource';
  expect(await conditions()).toContain(
    `ScalingActive=False FailedGetPodsMetric: the HPA was unable to compute the replica count: ${rate}`,
  );
  answers['pods/*/rate'] = (await cluster.list(pods)).map(({ metadata }) => ({
    describedObject: { name: metadata.name },
    value: '1',
  }));
  await pass();
  expect(await replicas()).toBe(4);
  expect(await eventMessage()).toContain(
    'SuccessfulRescale: New size: 7; reason: external metric queue(&LabelSelector{MatchLabels:map[string]string{q: a,},MatchExpressions:[]LabelSelectorRequirement{},}) above target',
  );
});

test('does not scale pods that another autoscaler also selects', async () => {
  await deployment(1);
  await settled();
  use = 100;
  await autoscaler({}, 'a');
  await autoscaler({}, 'b');
  await pass(30);
  const why = 'pods by selector app=web are controlled by multiple HPAs: [test/a test/b]';
  expect(await conditions('a')).toContain(`ScalingActive=False AmbiguousSelector: ${why}`);
  expect(await eventMessage()).toContain(`AmbiguousSelector: ${why}`);
  await cluster.client.resource(horizontalpodautoscalers).delete(NAMESPACE, 'b');
  await pass();
  expect(await conditions('a')).toContain(
    'ScalingActive=True ValidMetricFound: the HPA was able to successfully calculate a replica count from cpu resource utilization (percentage of request)',
  );
});

test('scales any resource with a scale subresource', async () => {
  const labels = { app: 'rc' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i' }] } };
  await cluster.create(replicationcontrollers, {
    metadata: { name: 'old' },
    spec: { replicas: 1, selector: labels, template },
  });
  const scaleTargetRef = { apiVersion: 'v1', kind: 'ReplicationController', name: 'old' };
  await autoscaler({ minReplicas: 2, scaleTargetRef });
  await pass();
  expect((await cluster.get(replicationcontrollers, 'old')).spec.replicas).toBe(2);
});

test('never scales wrongly while requests fail and controllers are killed', async () => {
  await deployment(3);
  await settled();
  await autoscaler();
  cluster.failures = 0.33;
  for (let round = 0; round < 40; round++) {
    // The total load is constant, and needs six pods.
    use = Math.round(300 / ((await replicas()) ?? 1));
    await pass();
    if (round % 10 === 9) await cluster.restart();
    expect(await replicas()).toBeGreaterThanOrEqual(3);
    expect(await replicas()).toBeLessThanOrEqual(6);
  }
  cluster.failures = 0;
  use = 50;
  await pass(30);
  expect(await replicas()).toBe(6);
});

test('all autoscalers share one timer', async () => {
  for (let i = 0; i < 5; i++) await autoscaler({}, `a${i}`);
  const before = cluster.clock.pending;
  await autoscaler({}, 'another');
  expect(cluster.clock.pending).toBe(before);
});

test.each([
  ['c', 4],
  ['absent', 2],
])('ContainerResource of container %s gives %i replicas', async (container, wanted) => {
  await deployment(2);
  await settled();
  use = 100;
  const target = { type: 'Utilization', averageUtilization: 50 } as const;
  await autoscaler({
    maxReplicas: 4,
    metrics: [{ type: 'ContainerResource', containerResource: { name: 'cpu', container, target } }],
  });
  await pass();
  expect(await replicas()).toBe(wanted);
});

test.each([1, 2])(
  "scales a federation template by its members' metrics, with %d pods per replica",
  async (podsPerReplica) => {
    await deployment(2);
    await settled();
    await autoscaler({ behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } });
    [federated, memberUse] = [{ podsPerReplica, incomplete: false }, 100];
    await pass();
    expect(await replicas()).toBe(4);
    [federated, memberUse] = [{ podsPerReplica, incomplete: true }, 10];
    await pass(30);
    expect(await replicas()).toBe(4);
    federated = { podsPerReplica, incomplete: false };
    await pass();
    expect(await replicas()).toBe(1);
  },
);

test("from 1.37 it scales to zero and back, but leaves a user's zero alone", async () => {
  const spec: Draft<HorizontalPodAutoscalerSpec> = {
    minReplicas: 0,
    metrics: [{ type: 'External', external: { metric: { name: 'queue' }, target: { type: 'Value', value: '10' } } }],
    behavior: { scaleDown: { stabilizationWindowSeconds: 0 } },
  };
  await expect(autoscaler(spec)).rejects.toThrow('spec.minReplicas');
  await cluster.stop();
  cluster = await testClusterAt(37, startAutoscaler, startDeploymentController, startReplicaSetController);
  await deployment(1);
  await settled();
  answers = { queue: [{ value: '0' }] };
  await autoscaler(spec);
  await pass();
  expect(await replicas()).toBe(0);
  expect(await conditions()).toContain(
    'ScaledToZero=True ScaledToZero: the HPA controller scaled the workload to zero',
  );
  answers = { queue: [{ value: '25' }] };
  await pass();
  expect(await replicas()).toBe(3);
  await cluster.update(deployments, 'web', (old) => ({ ...old, spec: { ...old.spec, replicas: 0 } }));
  await pass();
  expect(await replicas()).toBe(0);
});

test.each([3_600_000, -3_600_000])('after a clock jump of %i ms, scaling down takes five minutes', async (jump) => {
  await deployment(4);
  await settled();
  await autoscaler({
    metrics: [
      {
        type: 'External',
        external: { metric: { name: 'queue' }, target: { type: 'AverageValue', averageValue: '1' } },
      },
    ],
  });
  answers.queue = [{ value: '4' }];
  await pass();
  answers.queue = [{ value: '1' }];
  cluster.clock.jump(jump);
  await pass(285);
  expect(await replicas()).toBe(4);
  await pass(45);
  expect(await replicas()).toBe(1);
});

test('a target that is scaled to zero while its metrics are read stays there', async () => {
  await deployment(2);
  await settled();
  await autoscaler();
  use = 100;
  whileAsking = async () => {
    const kept = await cluster.list(pods);
    // The finalizers keep the pods, and so their metrics.
    for (const { metadata } of kept)
      await cluster.client
        .resource(pods)
        .patch(NAMESPACE, metadata.name, { type: 'merge', body: { metadata: { finalizers: ['example.com/hold'] } } });
    await cluster.client
      .resource(deployments)
      .patch(NAMESPACE, 'web', { type: 'merge', body: { spec: { replicas: 0 } } });
  };
  await cluster.advance(15_000);
  expect(await replicas()).toBe(0);
  expect((await conditions())?.[0]).toContain('the target was scaled meanwhile');
});

test('from 1.37 a new or changed autoscaler acts at once, and only its status has the generation', async () => {
  await cluster.stop();
  cluster = await testClusterAt(37, startAutoscaler, startDeploymentController, startReplicaSetController);
  await deployment(1);
  await autoscaler({ minReplicas: 2 });
  expect(await replicas()).toBe(2);
  await cluster.update(horizontalpodautoscalers, 'hpa', (old) => ({ ...old, spec: { ...old.spec, minReplicas: 3 } }));
  expect(await replicas()).toBe(3);
  expect((await status()).observedGeneration).toBe(2);
  expect((await status()).conditions?.flatMap((one) => one.observedGeneration ?? [])).toEqual([]);
});
