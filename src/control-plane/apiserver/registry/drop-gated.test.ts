import { expect, onTestFinished, test } from 'vitest';
import { memoryServer } from '../../../../test/support/memory-server.ts';
import { deployments } from '../../../kube/api/apps/v1.gen.ts';
import { nodes, pods } from '../../../kube/api/core/v1.gen.ts';
import { stageOf } from '../../../kube/api/feature-gate-history.ts';
import { defaultGates, isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { modelOf } from '../../../kube/api/model.ts';
import { loopbackUser } from '../../../kube/component-base/authentication/user.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { type Minor, supportedMinors } from '../../../lib/kubernetes-version.ts';
import { createInProcessClient } from '../in-process-client.ts';
import { dropGatedFields } from './drop-gated.ts';

const gatesIn = (minor: Minor) =>
  new Set(
    modelOf(minor).groups.flatMap(({ types }) =>
      Object.values(types).flatMap(({ fields }) => Object.values(fields).flatMap(({ gate }) => gate ?? [])),
    ),
  );

/** A gate that turns on exposes its fields, so add it here only once they are validated and implemented. */
test('the gated fields that are kept are the implemented ones', () => {
  const implemented: ReadonlySet<string> = defaultGates();
  const on = supportedMinors.map((minor) =>
    [...gatesIn(minor)].filter((gate) => isOnByDefault(gate, minor) && !implemented.has(gate)).sort(),
  );
  expect(on).toEqual([
    [],
    [],
    [],
    ['KubeletInUserNamespace'],
    [
      'AtomicWriteVolumeUserFields',
      'DRAOptionalNodeOperations',
      'EmptyDirVolumeMode',
      'GRPCContainerProbeTLS',
      'H2CContainerProbe',
      'InPlacePodVerticalScalingSchedulerPreemption',
      'KubeletInUserNamespace',
    ],
  ]);
  expect(supportedMinors.flatMap((minor) => [...gatesIn(minor)].filter((gate) => !stageOf(gate, minor)))).toEqual([]);
});

const spec = {
  containers: [{ name: 'c', image: 'i' }],
  volumes: [
    { name: 'a', emptyDir: { mode: 0o700 } },
    { name: 'b', configMap: { name: 'm', defaultUser: 7 } },
  ],
};

test.each([
  [37, undefined, undefined, ['EmptyDirVolumeMode', 'AtomicWriteVolumeUserFields']],
  [38, 0o700, 7, []],
] as const)('1.%i drops only the fields whose gates are off, with a warning', async (minor, mode, user, warned) => {
  const server = await memoryServer({ clock: new FakeClock(), minor, namespaces: ['test'] });
  onTestFinished(() => server.close());
  const warnings: string[] = [];
  const client = createInProcessClient(server.core, {
    user: loopbackUser,
    userAgent: 'test',
    warn: (text) => warnings.push(text),
  });
  const metadata = { name: 'one', labels: { a: 'b' } };
  const pod = await client.resource(pods).create('test', { metadata, spec });
  expect(pod.spec.volumes).toEqual([
    { name: 'a', emptyDir: { mode } },
    { name: 'b', configMap: { name: 'm', defaultMode: 0o644, defaultUser: user } },
  ]);
  expect(warnings).toEqual(warned.map((gate, i) => expect.stringMatching(`^spec.volumes.${i}..*: dropped.* ${gate} `)));
  const deployment = await client
    .resource(deployments)
    .create('test', { metadata, spec: { selector: { matchLabels: metadata.labels }, template: { metadata, spec } } });
  expect(deployment.spec.template.spec?.volumes).toEqual(pod.spec.volumes);
});

test('an update keeps the fields of a gate that the old object uses', () => {
  const metadata = { name: 'p', uid: 'u', resourceVersion: '1', creationTimestamp: '' };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec };
  const old = { ...pod, spec: { volumes: [{ name: 'a', secret: { defaultUser: 1 } }] } };
  dropGatedFields(modelOf(37).type('core/v1.Pod'), pod, old, () => {});
  expect(pod.spec.volumes).toEqual([{ name: 'a', emptyDir: {} }, spec.volumes[1]]);
});

test("1.38 keeps and validates a Node's podPreemptionPolicy", async () => {
  const server = await memoryServer({ clock: new FakeClock(), minor: 38 });
  onTestFinished(() => server.close());
  const create = (...disableResizePreemption: string[]) =>
    server.client
      .resource(nodes)
      .create('', { metadata: { name: 'n' }, spec: { podPreemptionPolicy: { disableResizePreemption } } });
  await expect(create('a', 'a')).rejects.toThrow('disableResizePreemption[1]: Duplicate value');
  expect((await create('a')).spec.podPreemptionPolicy).toEqual({ disableResizePreemption: ['a'] });
});
