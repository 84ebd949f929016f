import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { jobs } from '../../api/batch/v1.gen.ts';
import { limitranges, namespaces, type Pod, pods, resourcequotas, serviceaccounts } from '../../api/core/v1.gen.ts';
import type { Draft, KubeObject, ResourceType } from '../../api/resource.ts';
import { priorityclasses } from '../../api/scheduling/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { type ControlPlane, createControlPlane } from '../../cluster/server/control-plane.ts';
import { deepFreeze } from '../../schema/freeze.ts';
import { MemoryStore } from '../../store/memory.ts';
import { FakeClock } from '../../utils/clock.ts';
import { silent } from '../../utils/log.ts';
import { generateKey, privateKeyPem } from '../../utils/x509.ts';

const draft = (more: object = {}): Draft<Pod> => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { generateName: 'web-', labels: { app: 'web' } },
  spec: { containers: [{ name: 'web', image: 'web', ports: [{ containerPort: 80 }] }], ...more },
});
const quantities = { cpu: '100m', memory: '10Mi' };

describe('creates with a body that comes again', () => {
  const clock = new FakeClock();
  let plane: ControlPlane;
  let client: Client;

  beforeEach(async () => {
    plane = await createControlPlane({
      store: new MemoryStore({ clock }),
      clock,
      log: silent,
      serviceAccountKey: privateKeyPem(generateKey().privateKey),
      serviceClusterIpRange: '10.96.0.0/16',
      serviceNodePorts: [30000, 32767],
    });
    client = plane.client('test');
    await client.resource(serviceaccounts).create('default', { metadata: { name: 'default' } });
  });
  afterEach(() => plane.close());

  /** As a client far away would: bytes. */
  async function post<T extends KubeObject>(type: ResourceType<T>, body: object, user = 'admin'): Promise<T> {
    const resource = plane.core.resources.find(type.group, type.version, type.resource);
    if (!resource) throw new Error(`${type.resource} are not served`);
    const context = { user: { name: user, groups: ['system:masters'] }, userAgent: 'test', warn: () => {} };
    const target = { resource, namespace: 'default', name: '', subresource: '' };
    const bytes = Buffer.from(JSON.stringify(body));
    const stored = await plane.core.create(context, target, { bytes, mediaType: 'application/json' }, {});
    // What is answered is what is stored, in whatever form it is read.
    expect(JSON.parse(stored.json.toString())).toEqual(stored.object);
    return stored.object as T; // of the resource asked for
  }
  /** How many creates it takes until all but name, uid and times comes from the last. */
  const settle = async (body: object) => {
    for (let i = 0; i < 3; i++) await post(pods, body);
  };

  const withoutOwn = ({ metadata, spec, ...rest }: Pod) => {
    const { name: _, uid: __, resourceVersion: ___, creationTimestamp: ____, managedFields, ...others } = metadata;
    const volumes = JSON.stringify(spec).replaceAll(/kube-api-access-\w{5}/g, 'kube-api-access-x');
    return { ...rest, spec: volumes, others, managedFields: managedFields?.map((entry) => ({ ...entry, time: '' })) };
  };

  test('are alike but for name, uid and times, and share what they have in common', async () => {
    const first = await post(pods, draft());
    const made: Pod[] = [];
    for (let i = 0; i < 5; i++) {
      await clock.advance(5000);
      made.push(await post(pods, draft()));
    }
    for (const pod of made) expect(withoutOwn(pod)).toEqual(withoutOwn(first));
    const last = made.at(-1);
    expect(last?.spec).toBe(made.at(-2)?.spec);
    expect(last?.metadata.creationTimestamp).toBe(new Date(clock.now()).toISOString().replace('.000', ''));
    expect(last?.metadata.managedFields?.[0]?.time).toBe(last?.metadata.creationTimestamp);
    for (const key of ['name', 'uid'] as const) expect(new Set(made.map(({ metadata }) => metadata[key])).size).toBe(5);
    for (const pod of made) {
      expect(await client.resource(pods).get('default', pod.metadata.name)).toEqual(pod);
    }
  });

  test('the same of frozen drafts in this process, and of none that may change', async () => {
    const frozen = deepFreeze(draft());
    const create = (pod: Draft<Pod>) => client.resource(pods).create('default', pod);
    await create(frozen);
    await create(frozen);
    expect((await create(frozen)).spec).toBe((await create(frozen)).spec);
    const changing = { ...draft(), metadata: { generateName: 'a-' } };
    for (const generateName of ['a-', 'b-', 'c-', 'd-']) {
      changing.metadata.generateName = generateName;
      expect((await create(changing)).metadata.generateName).toBe(generateName);
    }
  });

  test('see what has changed in the cluster since', async () => {
    await settle(draft());
    const high = { metadata: { name: 'high' }, value: 7, globalDefault: true };
    await client.resource(priorityclasses).create('', high);
    expect((await post(pods, draft())).spec.priority).toBe(7);
    const limits = [{ type: 'Container', defaultRequest: quantities }];
    await client.resource(limitranges).create('default', { metadata: { name: 'l' }, spec: { limits } });
    await settle(draft());
    expect((await post(pods, draft())).spec.containers[0]?.resources).toEqual({ requests: quantities });
    const account = await client.resource(serviceaccounts).get('default', 'default');
    await client.resource(serviceaccounts).update({ ...account, automountServiceAccountToken: false });
    expect((await post(pods, draft())).spec.volumes).toBeUndefined();
  });

  test('are refused once their namespace goes', async () => {
    await client.resource(namespaces).create('', { metadata: { name: 'team' } });
    await client.resource(serviceaccounts).create('team', { metadata: { name: 'default' } });
    const frozen = deepFreeze(draft());
    const create = () => client.resource(pods).create('team', frozen);
    for (let i = 0; i < 4; i++) await create();
    await client.resource(namespaces).delete('', 'team');
    await expect(create()).rejects.toThrow('because it is being terminated');
  });

  test('are counted one by one', async () => {
    const hard = { pods: '5' };
    const quota = await client.resource(resourcequotas).create('default', { metadata: { name: 'q' }, spec: { hard } });
    await client.resource(resourcequotas).updateStatus({ ...quota, status: { hard, used: { pods: '0' } } });
    const tries = Array.from({ length: 9 }, () => post(pods, draft()));
    const outcomes = await Promise.allSettled(tries);
    expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(5);
    expect((await client.resource(pods).list('default')).items).toHaveLength(5);
  });

  test('say who made them', async () => {
    const managers = [];
    for (const userAgent of ['a', 'a', 'a', 'b', 'a']) {
      const resource = plane.core.resources.find('', 'v1', 'pods');
      if (!resource) throw new Error('pods are not served');
      const context = { user: { name: 'x', groups: ['system:masters'] }, userAgent, warn: () => {} };
      const body = { bytes: Buffer.from(JSON.stringify(draft())), mediaType: 'application/json' } as const;
      const target = { resource, namespace: 'default', name: '', subresource: '' };
      const { object } = await plane.core.create(context, target, body, {});
      managers.push(object.metadata.managedFields?.[0]?.manager);
    }
    expect(managers).toEqual(['a', 'a', 'a', 'b', 'a']);
  });

  test('have what is their own wherever it stands: the labels of a Job, the time of a condition', async () => {
    const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'a' }] } };
    const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { generateName: 'job-' }, spec: { template } };
    for (let i = 0; i < 5; i++) {
      const { metadata, spec } = await post(jobs, job);
      expect(spec.selector?.matchLabels).toEqual({ 'batch.kubernetes.io/controller-uid': metadata.uid });
    }
    const gated = draft({ schedulingGates: [{ name: 'example.com/gate' }] });
    for (let i = 0; i < 5; i++) {
      await clock.advance(1000);
      const { metadata, status } = await post(pods, gated);
      expect(status.conditions?.[0]?.lastTransitionTime).toBe(metadata.creationTimestamp);
    }
  });

  test('warn each time', async () => {
    const resource = plane.core.resources.find('', 'v1', 'pods');
    if (!resource) throw new Error('pods are not served');
    const body = draft({
      containers: [{ name: 'a', image: 'a', ports: [{ containerPort: 1 }, { containerPort: 1 }] }],
    });
    for (let i = 0; i < 5; i++) {
      const warnings: string[] = [];
      const context = {
        user: { name: 'x', groups: ['system:masters'] },
        userAgent: 'test',
        warn: (text: string) => warnings.push(text),
      };
      const bytes = Buffer.from(JSON.stringify(body));
      const target = { resource, namespace: 'default', name: '', subresource: '' };
      await plane.core.create(context, target, { bytes, mediaType: 'application/json' }, {});
      expect(warnings).toEqual([expect.stringContaining('duplicate port definition')]);
    }
  });
});
