// What differs in 1.34. Each case also runs in 1.36, in the same process.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { jobs } from '../../src/kube/api/batch/v1.gen.ts';
import { namespaces, nodes, type PodSpec, pods, services } from '../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../src/kube/api/machinery/resource.ts';
import { ingresses } from '../../src/kube/api/networking/v1.gen.ts';
import { deviceclasses, resourceclaims, resourceslices } from '../../src/kube/api/resource/v1.gen.ts';
import { csidrivers } from '../../src/kube/api/storage/v1.gen.ts';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { type Client, startCluster, type TestCluster } from '../../src/testing/cluster/index.ts';
import { podDraft } from '../support/pods.ts';

let clusters: TestCluster[] = [];
beforeAll(async () => {
  clusters = await Promise.all(['1.34', '1.36'].map((kubernetesVersion) => startCluster({ kubernetesVersion })));
}, 60_000);
afterAll(() => Promise.all(clusters.map((cluster) => cluster.stop())));

/** The result or error message in 1.34 and in 1.36. */
const inBoth = (work: (client: Client) => Promise<unknown>) =>
  Promise.all(clusters.map(({ client }) => work(client).catch(messageOf)));

const container = { name: 'a', image: 'a' };
const createPod = (client: Client, name: string, spec: Partial<Draft<PodSpec>>) =>
  client.resource(pods).create('default', podDraft(name, { containers: [container], ...spec }));

test('nodes report the version of their cluster', async () => {
  const kubeletVersion = async (client: Client) =>
    (await client.resource(nodes).list('')).items[0]?.status.nodeInfo?.kubeletVersion;
  expect(await inBoth(kubeletVersion)).toEqual(['v1.34.0', 'v1.36.0']);
});

test('a field of a later version is unknown to strict validation and to apply', async () => {
  const body = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: 'a' },
    spec: { preventPodSchedulingIfMissing: false },
  } as const;
  const strict = { fieldValidation: 'Strict', dryRun: true } as const;
  expect(await inBoth((client) => client.resource(csidrivers).create('', body, strict))).toMatchObject([
    expect.stringContaining('unknown field "spec.preventPodSchedulingIfMissing"'),
    { kind: 'CSIDriver' },
  ]);
  const apply = (client: Client) =>
    client.resource(csidrivers).patch('', 'a', { type: 'apply', body }, { fieldManager: 'a' });
  expect(await inBoth(apply)).toMatchObject([
    expect.stringContaining('field not declared in schema'),
    { kind: 'CSIDriver' },
  ]);
});

test('fields whose gates are off are dropped, and image volumes with their mounts', async () => {
  const kept = async (client: Client) => {
    const { spec } = await createPod(client, 'gated', {
      automountServiceAccountToken: false,
      hostnameOverride: 'b',
      volumes: [{ name: 'v', image: { reference: 'b' } }],
      containers: [{ ...container, restartPolicy: 'Never', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
    });
    const [first] = spec.containers;
    return [spec.hostnameOverride, spec.volumes?.length, first?.volumeMounts?.length, first?.restartPolicy];
  };
  expect(await inBoth(kept)).toEqual([
    [undefined, undefined, undefined, undefined],
    ['b', 1, 1, 'Never'],
  ]);
});

test('a Service name cannot start with a digit, nor can an Ingress refer to one', async () => {
  const metadata = { name: '1a' };
  const refused = [expect.stringContaining('a DNS-1035 label must consist of'), { metadata }];
  expect(
    await inBoth((client) => client.resource(services).create('default', { metadata, spec: { ports: [{ port: 1 }] } })),
  ).toMatchObject(refused);
  const spec = { defaultBackend: { service: { name: '1a', port: { number: 1 } } } };
  expect(await inBoth((client) => client.resource(ingresses).create('default', { metadata, spec }))).toMatchObject(
    refused,
  );
});

test('the resources of a suspended Job and of an init container are immutable', async () => {
  const requesting = (cpu: string) => [{ ...container, name: 'b', resources: { requests: { cpu } } }];
  const changeJob = async (client: Client) => {
    const api = client.resource(jobs);
    const template = { spec: { restartPolicy: 'Never', containers: requesting('1') } } as const;
    await api.create('default', { metadata: { name: 'a' }, spec: { suspend: true, template } });
    return api.patch('default', 'a', {
      type: 'strategic',
      body: { spec: { template: { spec: { containers: requesting('2') } } } },
    });
  };
  expect(await inBoth(changeJob)).toMatchObject([expect.stringContaining('field is immutable'), { kind: 'Job' }]);
  const resize = async (client: Client) => {
    await createPod(client, 'init', { initContainers: requesting('1'), schedulingGates: [{ name: 'a' }] });
    const body = { spec: { initContainers: requesting('2') } };
    return client.resource(pods).patch('default', 'init', { type: 'strategic', body }, { subresource: 'resize' });
  };
  expect(await inBoth(resize)).toMatchObject([
    expect.stringContaining('non-sidecar init containers are immutable'),
    { kind: 'Pod' },
  ]);
});

test("a change to a suspended Job's template is reported at the template, also beside other errors", async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [container] } } as const;
  await inBoth((client) =>
    client.resource(jobs).create('default', { metadata: { name: 'c' }, spec: { suspend: true, template } }),
  );
  const change = (spec: object) =>
    inBoth((client) => client.resource(jobs).patch('default', 'c', { type: 'merge', body: { spec } }));
  expect(await change({ template: { spec: { hostname: 'a' } } })).toEqual([
    expect.stringContaining('is invalid: spec.template: Invalid value'),
    expect.stringContaining('is invalid: spec.template.spec: Invalid value'),
  ]);
  expect(await change({ parallelism: -1, template: { metadata: { name: 'a' } } })).toEqual([
    expect.stringMatching(/spec\.parallelism: .*spec\.template: /),
    expect.stringContaining('is invalid: spec.parallelism: '),
  ]);
});

test('a resize of a pod with pod-level resources gets one error, for the whole pod', async () => {
  const resize = async (client: Client) => {
    await createPod(client, 'whole', { resources: { requests: { cpu: '1' } }, schedulingGates: [{ name: 'a' }] });
    const body = { spec: { containers: [{ name: 'a', resources: { requests: { cpu: '2' } } }] } };
    return client.resource(pods).patch('default', 'whole', { type: 'strategic', body }, { subresource: 'resize' });
  };
  expect(await inBoth(resize)).toEqual([
    'Pod "whole" is invalid: []: Forbidden: pods with pod-level resources cannot be resized',
    expect.stringContaining('spec.resources.requests'),
  ]);
});

test('the error for an empty constraint of a claim does not offer distinctAttribute', async () => {
  const claim = { metadata: { name: 'a' }, spec: { devices: { constraints: [{}] } } };
  expect(await inBoth((client) => client.resource(resourceclaims).create('default', claim))).toEqual([
    expect.stringMatching(/constraints\[0\]\.matchAttribute: Required value$/),
    expect.stringContaining('"distinctAttribute" is required'),
  ]);
});

test('generateName follows the rule for the names of Services and DeviceClasses', async () => {
  const refused = [expect.stringContaining('metadata.generateName: Invalid value'), { metadata: { name: 'a' } }];
  const service = { metadata: { name: 'a', generateName: '1a-' }, spec: { ports: [{ port: 1 }] } };
  expect(await inBoth((client) => client.resource(services).create('default', service))).toMatchObject(refused);
  const deviceClass = { metadata: { name: 'a', generateName: 'A' }, spec: {} };
  expect(await inBoth((client) => client.resource(deviceclasses).create('', deviceClass))).toMatchObject(refused);
});

test("of a suspended Job's template metadata, only labels and annotations can change", async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [container] } } as const;
  await inBoth((client) =>
    client.resource(jobs).create('default', { metadata: { name: 'b' }, spec: { suspend: true, template } }),
  );
  const change = (metadata: object) =>
    inBoth((client) =>
      client.resource(jobs).patch('default', 'b', { type: 'merge', body: { spec: { template: { metadata } } } }),
    );
  expect(await change({ labels: { a: 'b' }, annotations: { a: 'b' } })).toMatchObject([
    { kind: 'Job' },
    { kind: 'Job' },
  ]);
  expect(await change({ name: 'a' })).toMatchObject([expect.stringContaining('field is immutable'), { kind: 'Job' }]);
});

test('an init container may have the resize policy RestartContainer, in a pod and in a template', async () => {
  const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }] as const;
  const spec = {
    restartPolicy: 'OnFailure',
    containers: [container],
    initContainers: [{ ...container, name: 'b', resizePolicy }],
  } as const;
  const metadata = { name: 'restarts' };
  const accepted = [{ metadata }, expect.stringContaining('for non-sidecar initContainers')];
  expect(await inBoth((client) => createPod(client, metadata.name, spec))).toMatchObject(accepted);
  expect(
    await inBoth((client) => client.resource(jobs).create('default', { metadata, spec: { template: { spec } } })),
  ).toMatchObject(accepted);
});

test("a resize is not checked against the pod's node", async () => {
  const requesting = (cpu: string) => [{ ...container, resources: { requests: { cpu } } }];
  const resize = async (client: Client) => {
    await createPod(client, 'resized', { containers: requesting('1'), nodeName: 'missing' });
    const body = { spec: { containers: requesting('2') } };
    return client.resource(pods).patch('default', 'resized', { type: 'strategic', body }, { subresource: 'resize' });
  };
  expect(await inBoth(resize)).toMatchObject([{ kind: 'Pod' }, expect.stringContaining('node "missing" not found')]);
});

test("an init container's resource claim does not prevent the resize of another container", async () => {
  const requesting = (cpu: string) => [{ ...container, resources: { requests: { cpu } } }];
  const resize = async (client: Client) => {
    await createPod(client, 'claims', {
      containers: requesting('1'),
      initContainers: [{ ...container, name: 'b', resources: { claims: [{ name: 'c' }] } }],
      resourceClaims: [{ name: 'c', resourceClaimName: 'c' }],
    });
    const body = { spec: { containers: requesting('2') } };
    return client.resource(pods).patch('default', 'claims', { type: 'strategic', body }, { subresource: 'resize' });
  };
  expect(await inBoth(resize)).toMatchObject([{ kind: 'Pod' }, expect.stringContaining('only cpu and memory')]);
});

test("a Binding's labels are not copied to the pod", async () => {
  const label = async (client: Client) => {
    await createPod(client, 'bound', { schedulerName: 'other' });
    await client.resource(pods).createSubresource('default', 'bound', 'binding', {
      metadata: { name: 'bound', labels: { a: 'b' } },
      target: { name: 'a' },
    });
    return (await client.resource(pods).get('default', 'bound')).metadata.labels?.a;
  };
  expect(await inBoth(label)).toEqual([undefined, 'b']);
});

test("the latest Pod Security version is the cluster's", async () => {
  // From 1.35, the baseline level allows an unmasked /proc in a user namespace.
  const unmasked = async (client: Client) => {
    const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
    await client.resource(namespaces).patch('', 'default', { type: 'merge', body: { metadata: { labels } } });
    return createPod(client, 'proc', {
      hostUsers: false,
      containers: [{ ...container, securityContext: { procMount: 'Unmasked' } }],
    });
  };
  expect(await inBoth(unmasked)).toMatchObject([
    expect.stringContaining('violates PodSecurity "baseline:latest": procMount'),
    { kind: 'Pod' },
  ]);
});

test('an empty list of shared counters is dropped with its gate', async () => {
  const spec = {
    driver: 'a',
    nodeName: 'a',
    pool: { name: 'a', resourceSliceCount: 1 },
    devices: [{ name: 'a' }],
    sharedCounters: [],
  };
  expect(
    await inBoth((client) =>
      client.resource(resourceslices).create('', { metadata: { name: 'a' }, spec }, { dryRun: true }),
    ),
  ).toMatchObject([{ kind: 'ResourceSlice' }, expect.stringContaining('only one of `sharedCounters` or `devices`')]);
});
