import { describe, expect, test } from 'vitest';
import type { ServiceAccount } from '../../../kube/api/core/v1.gen.ts';
import type { IngressClass } from '../../../kube/api/networking/v1.gen.ts';
import type { RuntimeClass } from '../../../kube/api/node/v1.gen.ts';
import type { PriorityClass } from '../../../kube/api/scheduling/v1.gen.ts';
import type { StorageClass } from '../../../kube/api/storage/v1.gen.ts';
import { defaultIngressClass } from './default-ingress-class.ts';
import { defaultTolerationSeconds } from './default-toleration-seconds.ts';
import { account, meta, namespace, pod, refusal } from './fixtures.testing.ts';
import { namespaceLifecycle } from './namespace-lifecycle.ts';
import { readersOf, runPlugins, type TestRequest } from './plugins.testing.ts';
import { priority } from './priority.ts';
import { runtimeClass } from './runtime-class.ts';
import { serviceAccount } from './service-account.ts';
import { defaultStorageClass, persistentVolumeClaimResize, storageObjectInUseProtection } from './storage.ts';
import { taintNodesByCondition } from './taint-nodes-by-condition.ts';

describe('NamespaceLifecycle', () => {
  const plugins = [
    namespaceLifecycle(
      readersOf({
        namespace: (name) =>
          name === 'ns' ? namespace(name) : name === 'going' ? namespace(name, 'Terminating') : undefined,
      }),
    ),
  ];
  test('admits active namespaces, cluster-scoped objects and access reviews', async () => {
    await expect(runPlugins(plugins, pod())).resolves.toMatchObject({ handled: true });
    await runPlugins(plugins, { ...pod(), namespace: '', resource: 'nodes', kind: 'Node' });
    const review = { resource: 'localsubjectaccessreviews.authorization.k8s.io', kind: 'LocalSubjectAccessReview' };
    await runPlugins(plugins, { ...review, namespace: 'none', object: {} });
  });
  test('rejects a missing namespace', async () => {
    const error = await refusal(runPlugins(plugins, { ...pod(), namespace: 'none' }));
    expect(error.status).toMatchObject({ code: 404, message: 'namespaces "none" not found' });
  });
  test('waits for a namespace that is not in the cache yet', async () => {
    const none = async () => undefined;
    const fresh = { namespace: async () => namespace('new'), serviceAccount: none, workload: none };
    const create = (readers: Parameters<typeof readersOf>[0]) =>
      runPlugins([namespaceLifecycle(readersOf(readers))], { ...pod(), namespace: 'new' });
    expect((await refusal(create({}))).status.code).toBe(404);
    await create({ fresh });
  });
  test('rejects new objects in a terminating namespace', async () => {
    const error = await refusal(runPlugins(plugins, { ...pod(), namespace: 'going' }));
    expect(error.status).toMatchObject({
      code: 403,
      message: 'pods "p" is forbidden: unable to create new content in namespace going because it is being terminated',
      details: {
        causes: [
          {
            reason: 'NamespaceTerminating',
            message: 'namespace going is being terminated',
            field: 'metadata.namespace',
          },
        ],
      },
    });
  });
  test('rejects the deletion of system namespaces', async () => {
    const request: TestRequest = { resource: 'namespaces', kind: 'Namespace', operation: 'DELETE', name: 'default' };
    const error = await refusal(runPlugins(plugins, request));
    expect(error.message).toBe('namespaces "default" is forbidden: this namespace may not be deleted');
    await runPlugins(plugins, { ...request, name: 'ns' });
  });
});

describe('ServiceAccount', () => {
  const plugin = (found: ServiceAccount | undefined) => [
    serviceAccount(readersOf({ serviceAccount: () => found }), { suffix: () => 'abcde' }),
  ];
  test('mounts the token', async () => {
    const { object } = await runPlugins(plugin(account({ imagePullSecrets: [{ name: 'pull' }] })), pod());
    expect(object).toMatchObject({
      spec: {
        serviceAccountName: 'default',
        serviceAccount: 'default',
        imagePullSecrets: [{ name: 'pull' }],
        volumes: [{ name: 'kube-api-access-abcde', projected: { defaultMode: 420, sources: [{}, {}, {}] } }],
        containers: [{ volumeMounts: [{ name: 'kube-api-access-abcde', readOnly: true }] }],
      },
    });
  });
  test.each([
    ['the pod disables automount', pod({ automountServiceAccountToken: false }), account()],
    ['the account disables automount', pod(), account({ automountServiceAccountToken: false })],
    [
      'every container already has a mount at the path',
      pod({
        containers: [
          { name: 'c', volumeMounts: [{ name: 'v', mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }] },
        ],
      }),
      account(),
    ],
  ])('does not mount the token if %s', async (_why, request, found) => {
    const { object } = await runPlugins(plugin(found), request);
    expect(object).not.toHaveProperty('spec.volumes');
  });
  test('rejects a missing account', async () => {
    const error = await refusal(runPlugins(plugin(undefined), pod()));
    expect(error.message).toBe(
      'pods "p" is forbidden: error looking up service account ns/default: serviceaccount "default" not found',
    );
  });
  test('mirror pods have no account and no secrets', async () => {
    const mirror = { annotations: { 'kubernetes.io/config.mirror': 'x' } };
    expect((await runPlugins(plugin(undefined), pod({}, mirror))).object).not.toHaveProperty('spec.serviceAccountName');
    for (const source of [
      { secret: { secretName: 's' } },
      { projected: { sources: [{ secret: { name: 's' } }] } },
      { csi: { driver: 'd', nodePublishSecretRef: { name: 's' } } },
    ]) {
      const error = await refusal(runPlugins(plugin(undefined), pod({ volumes: [{ name: 'v', ...source }] }, mirror)));
      expect(error.message).toContain('a mirror pod may not reference secrets');
    }
  });
  test('enforces mountable secrets', async () => {
    const strict = account({
      metadata: meta('default', { annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } }),
    });
    const error = await refusal(
      runPlugins(plugin(strict), pod({ volumes: [{ name: 'v', secret: { secretName: 's' } }] })),
    );
    expect(error.message).toContain('volume with secret.secretName="s" is not allowed because service account default');
  });
  test.each(['containers', 'initContainers', 'ephemeralContainers'])(
    'mountable secrets also limit env and envFrom of %s',
    async (list) => {
      const strict = account({
        metadata: meta('default', { annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } }),
        secrets: [{ name: 'listed' }],
      });
      const readers = [
        (name: string) => ({ env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }] }),
        (name: string) => ({ envFrom: [{ secretRef: { name } }] }),
      ];
      for (const reader of readers) {
        const run = (secret: string) => {
          const request = pod({
            serviceAccountName: 'default',
            [list]: [{ name: 'c', image: 'i', ...reader(secret) }],
          });
          const update = {
            resource: 'pods/ephemeralcontainers',
            operation: 'UPDATE',
            oldObject: pod().object,
          } as const;
          return runPlugins(plugin(strict), { ...request, ...(list === 'ephemeralContainers' && update) });
        };
        await run('listed');
        await expect(run('other')).rejects.toThrow('secret.secretName="other" is not allowed');
      }
    },
  );
});

describe('pods', () => {
  test('DefaultTolerationSeconds adds what is not tolerated yet', async () => {
    const keys = async (tolerations?: object[]) => {
      const { object } = await runPlugins([defaultTolerationSeconds()], pod({ tolerations }));
      return (object as unknown as { spec: { tolerations: { key?: string }[] } }).spec.tolerations.map((t) => t.key);
    };
    expect(await keys()).toEqual(['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']);
    expect(await keys([{ operator: 'Exists' }])).toEqual([undefined]);
    expect(await keys([{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }])).toHaveLength(3);
  });

  const high: PriorityClass = {
    apiVersion: 'scheduling.k8s.io/v1',
    kind: 'PriorityClass',
    metadata: meta('high'),
    value: 1000,
    preemptionPolicy: 'Never',
  };
  const withClasses = (...classes: PriorityClass[]) => [
    priority(
      readersOf({
        priorityClass: (name) => classes.find((c) => c.metadata.name === name),
        priorityClasses: () => classes,
      }),
    ),
  ];
  test('Priority sets priority and preemptionPolicy from the PriorityClass', async () => {
    expect((await runPlugins(withClasses(), pod())).object).toMatchObject({
      spec: { priority: 0, preemptionPolicy: 'PreemptLowerPriority' },
    });
    expect((await runPlugins(withClasses(high), pod({ priorityClassName: 'high' }))).object).toMatchObject({
      spec: { priority: 1000, preemptionPolicy: 'Never' },
    });
    expect((await runPlugins(withClasses({ ...high, globalDefault: true }), pod())).object).toMatchObject({
      spec: { priority: 1000, priorityClassName: 'high' },
    });
    expect((await refusal(runPlugins(withClasses(), pod({ priorityClassName: 'x' })))).message).toBe(
      'pods "p" is forbidden: no PriorityClass with name x was found',
    );
    expect((await refusal(runPlugins(withClasses(), pod({ priority: 5 })))).message).toContain(
      'the integer value of priority (5) must not be provided in pod spec; priority admission controller computed 0',
    );
    const second: TestRequest = {
      resource: 'priorityclasses.scheduling.k8s.io',
      kind: 'PriorityClass',
      object: { ...high, metadata: { name: 'other' }, globalDefault: true },
    };
    expect((await refusal(runPlugins(withClasses({ ...high, globalDefault: true }), second))).message).toContain(
      'PriorityClass high is already marked as default. Only one default can exist',
    );
  });

  test("RuntimeClass applies the class's settings to pods", async () => {
    const gvisor: RuntimeClass = {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: meta('gvisor'),
      handler: 'runsc',
      overhead: { podFixed: { cpu: '250m' } },
      scheduling: { nodeSelector: { sandbox: 'yes' }, tolerations: [{ key: 's', operator: 'Exists' }] },
    };
    const plugins = [runtimeClass(readersOf({ runtimeClass: (name) => (name === 'gvisor' ? gvisor : undefined) }))];
    expect((await runPlugins(plugins, pod({ runtimeClassName: 'gvisor' }))).object).toMatchObject({
      spec: { overhead: { cpu: '250m' }, nodeSelector: { sandbox: 'yes' }, tolerations: [{ key: 's' }] },
    });
    expect((await refusal(runPlugins(plugins, pod({ runtimeClassName: 'x' })))).message).toContain(
      'RuntimeClass "x" not found',
    );
    expect((await refusal(runPlugins(plugins, pod({ overhead: { cpu: '1' } })))).message).toContain(
      'Pod Overhead set without',
    );
    const conflict = pod({ runtimeClassName: 'gvisor', nodeSelector: { sandbox: 'no' } });
    expect((await refusal(runPlugins(plugins, conflict))).message).toContain('conflict: ');
  });
});

test('TaintNodesByCondition taints new nodes as not ready', async () => {
  const node: TestRequest = { resource: 'nodes', kind: 'Node', object: { metadata: { name: 'n' }, spec: {} } };
  expect((await runPlugins([taintNodesByCondition()], node)).object).toMatchObject({
    spec: { taints: [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }] },
  });
});

describe('storage and ingress', () => {
  const storageClass = (name: string, creationTimestamp: string, isDefault: boolean): StorageClass => ({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: meta(name, {
      creationTimestamp,
      annotations: { 'storageclass.kubernetes.io/is-default-class': String(isDefault) },
    }),
    provisioner: 'x',
    allowVolumeExpansion: name === 'b',
  });
  const classes = [
    storageClass('a', '2026-01-01T00:00:00Z', true),
    storageClass('b', '2026-01-02T00:00:00Z', true),
    storageClass('c', '2026-01-03T00:00:00Z', false),
  ];
  const claim = (spec: object): TestRequest => ({
    resource: 'persistentvolumeclaims',
    kind: 'PersistentVolumeClaim',
    object: { metadata: { name: 'v' }, spec },
  });
  test('sets the newest default class and the protection finalizer', async () => {
    const plugins = [defaultStorageClass(readersOf({ storageClasses: () => classes })), storageObjectInUseProtection()];
    expect((await runPlugins(plugins, claim({}))).object).toMatchObject({
      metadata: { finalizers: ['kubernetes.io/pvc-protection'] },
      spec: { storageClassName: 'b' },
    });
    expect((await runPlugins(plugins, claim({ storageClassName: '' }))).object).toMatchObject({
      spec: { storageClassName: '' },
    });
  });
  test('allows expansion only of bound claims whose class permits it', async () => {
    const plugins = [
      persistentVolumeClaimResize(readersOf({ storageClass: (name) => classes.find((c) => c.metadata.name === name) })),
    ];
    const grow = (storageClassName: string, phase: string) => {
      const of = (storage: string) => ({
        metadata: { name: 'v' },
        spec: { storageClassName, resources: { requests: { storage } } },
        status: { phase },
      });
      return runPlugins(plugins, {
        ...claim({}),
        operation: 'UPDATE',
        name: 'v',
        object: of('2Gi'),
        oldObject: of('1Gi'),
      });
    };
    await grow('b', 'Bound');
    expect((await refusal(grow('a', 'Bound'))).message).toContain('only dynamically provisioned pvc can be resized');
    expect((await refusal(grow('b', 'Pending'))).message).toContain(
      'Only bound persistent volume claims can be expanded',
    );
  });
  test('DefaultIngressClass sets the default class', async () => {
    const nginx: IngressClass = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: meta('nginx', { annotations: { 'ingressclass.kubernetes.io/is-default-class': 'true' } }),
      spec: {},
    };
    const plugins = [defaultIngressClass(readersOf({ ingressClasses: () => [nginx] }))];
    const request = {
      resource: 'ingresses.networking.k8s.io',
      kind: 'Ingress',
      object: { metadata: { name: 'i' }, spec: {} },
    };
    expect((await runPlugins(plugins, request)).object).toMatchObject({ spec: { ingressClassName: 'nginx' } });
  });
});
