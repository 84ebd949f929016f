import { expect, test } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { claimWith, clusterWith, linesWith, podSpec } from '../../../../test/support/restore-fixture.ts';
import { volumeNamed } from '../../../../test/support/served-cluster.ts';
import { configmaps, persistentvolumes, secrets } from '../../../kube/api/core/v1.gen.ts';
import { HOLD_ANNOTATION, HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { ownedBy } from '../objects/objects.testing.ts';
import { undoRestore } from './undo.ts';
import { mayPass } from './write-object.ts';

const [DATA, VOLUME] = [claimWith(), `PersistentVolume ${volumeNamed(1)}`];
const afterPlan = (lines: readonly string[]) =>
  lines.filter((line) => !/^Plan|^ {2}(create|replace|data) |^Fetching|^> close/.test(line));

test('a new claim gets a volume like its old one, beside the others of its node', async () => {
  const { restore, get } = await clusterWith(claimWith('', '', 'other', volumeNamed(2)));
  const lines = await restore(
    claimWith(
      'spec: { dataSource: { kind: PersistentVolumeClaim, name: x } }',
      'spec: { capacity: { storage: 2Gi }, persistentVolumeReclaimPolicy: Delete }',
    ),
  );
  expect(lines.join('\n')).toMatchInlineSnapshot(`
    "Plan: 1 to create, 0 to replace, 0 unchanged, 0 to skip.
      create   PersistentVolumeClaim default/data
      data     default/data on node a, as of 2025
    Fetching the data of default/data to node a.
    > switch
    Restored the data of default/data on node a, from 2025 (365d ago).
    > close"
  `);
  const { spec } = await get('PersistentVolumeClaim data');
  const name = fieldOf(spec, 'volumeName');
  expect([fieldOf(spec, 'storageClassName'), fieldOf(spec, 'dataSource')]).toEqual(['', undefined]);
  expect((await get(`PersistentVolume ${name}`)).spec).toMatchObject({
    capacity: { storage: '2Gi' },
    persistentVolumeReclaimPolicy: 'Delete',
    local: { path: `/v/${name}` },
  });
});

test('a volume that goes to another node leaves its data, and its claim follows', async () => {
  const { restore, get } = await clusterWith(DATA);
  expect(afterPlan(await restore(DATA, { toNode: 'b' }))).toEqual(
    linesWith(['> switch', 'on node b', 'in the data directory of node a']),
  );
  expect((await get('PersistentVolumeClaim data')).metadata.annotations).toEqual({
    [volumeAnnotations.selectedNode]: 'b',
  });
});

test.each([
  [
    'a pod',
    { 'Pod db': [`spec: { nodeName: a, ${podSpec('data')} }, status: { phase: Running }`, ownedBy('StatefulSet')] },
    {},
    'db',
  ],
  ['its node', {}, { user: 'a mount' }, 'a mount'],
])('a volume that %s does not let go is given back unchanged', async (_, live, stat, user) => {
  const { restore, get, agent } = await clusterWith({ ...DATA, ...live });
  agent.stat.mockResolvedValue(stat);
  const { annotations } = (await get(VOLUME)).metadata;
  expect((await restore(DATA)).slice(-3)).toEqual(
    linesWith([user, 'No data and no workload was replaced', 'or go back with']),
  );
  expect([(await get(VOLUME)).metadata.annotations, agent.switchTo.mock.calls]).toEqual([annotations, []]);
});

test.each([
  ['without a volume', claimWith('spec: { volumeName: "" }', null), 'Restored the data', 1],
  ['with another volume', claimWith('spec: { volumeName: other }', null), 'it got another volume meanwhile', 0],
])('a claim that appears after the plan, %s', async (_, late, said, count) => {
  const { restore, create, client, get } = await clusterWith({});
  expect((await restore(DATA, { beforeChanges: () => create(late) })).join()).toContain(said);
  const names = (await client.resource(persistentvolumes).list('')).items.flatMap(({ metadata }) =>
    metadata.deletionTimestamp ? [] : metadata.name,
  );
  expect([names.length, fieldOf(await get('PersistentVolumeClaim data'), 'spec', 'volumeName')]).toEqual([
    count,
    names[0] ?? 'other',
  ]);
});

test('a volume that another command takes after the plan is left to it', async () => {
  const { restore, client, get } = await clusterWith(DATA);
  const body = { metadata: { annotations: { [HOLD_ANNOTATION]: 'being moved' } } };
  const beforeChanges = async () =>
    void (await client.resource(persistentvolumes).patch('', volumeNamed(1), { type: 'merge', body }));
  expect(await restore(DATA, { beforeChanges })).toContain('  the claims: default/data: it is being moved');
  expect(await get(VOLUME)).toMatchObject(body);
});

test.each([
  ['old', false, 'old', false],
  ['new', false, 'new', true],
  ['new', true, 'old', false],
])(
  'an object that appears as %s after the plan, with overwrite %s, ends as %s',
  async (late, overwrite, end, fails) => {
    const { restore, create, get } = await clusterWith({});
    const lines = await restore(
      { 'ConfigMap c': 'data: { a: old }' },
      { overwrite, beforeChanges: () => create({ 'ConfigMap c': `data: { a: ${late} }` }) },
    );
    expect([(await get('ConfigMap c')).data, lines.join().includes('created meanwhile')]).toEqual([{ a: end }, fails]);
  },
);

test('an immutable object is created anew, but never deleted for an invalid one', async () => {
  const pod = (name: string) => ({ 'Pod p': `spec: { containers: [{ name: ${name}, image: i }] }` });
  const { restore, get } = await clusterWith(pod('new'));
  expect((await restore(pod('BAD'))).at(-1)).toContain('nothing was changed: Pod default/p cannot be replaced');
  expect(afterPlan(await restore(pod('old')))).toEqual([]);
  expect((await get('Pod p')).spec).toMatchObject({ containers: [{ name: 'old' }] });
});

test('pods wait if their Secret cannot be replaced', async () => {
  const { restore, get } = await clusterWith({
    ...DATA,
    'Secret s': 'immutable: true, metadata: { finalizers: [example.com/keep] }',
  });
  expect((await restore({ ...DATA, 'Secret s': 'data: { a: YQ== }' })).slice(-3, -1)).toEqual(
    linesWith(['is still being deleted', 'The pods of the restored claims wait']),
  );
  expect(holdOf(await get(VOLUME))).toBe(HOLD_FOR_RESTORE);
});

test('the rest is restored after a failure, without the owners that are missing', async () => {
  const { restore, get } = await clusterWith({});
  const lines = await restore({
    'Pod bad': 'spec: {}',
    'Secret x': '',
    'Secret orphan': ownedBy('Pod', 'bad'),
    'ConfigMap c': ownedBy('Secret'),
  });
  expect(afterPlan(lines)).toEqual([
    ...linesWith(['orphan is no longer owned by Pod bad', 'not restored', 'Pod default/bad', 'Everything else']),
    'Remove the cause, and run the command again to finish',
  ]);
  expect((await get('ConfigMap c')).metadata.ownerReferences).toMatchObject([
    { uid: (await get('Secret x')).metadata.uid },
  ]);
});

test.each([
  [500, '', true],
  [404, '', true],
  [429, '', true],
  [403, 'serviceaccount "a" not found', true],
  [403, 'denied', false],
  [422, '', false],
])('a write that gets %i %s is tried again: %s', (code, message, isRetried) => {
  expect(mayPass(new ApiError({ ...errors.badRequest(message).status, code }))).toBe(isRetried);
});

test('an undo brings back a namespace, also if the restore replaced nothing in it', async () => {
  const labelled = (level: string) => ({ 'Namespace shop': `metadata: { labels: { level: ${level} } }` });
  const { restore, get, running } = await clusterWith(labelled('restricted'));
  const level = async () => (await get('Namespace shop')).metadata.labels?.level;
  await restore(labelled('privileged'), { selection: { namespaces: 'all' } });
  expect(await level()).toBe('privileged');
  await undoRestore(running, { dryRun: true });
  expect(await level()).toBe('privileged');
  await undoRestore(running, {});
  expect(await level()).toBe('restricted');
});

test.each([
  [1, 2, /^$/],
  [99, 5, /Error: not restored:\n {2}ConfigMap default\/a: .*busy/],
])('an object that is refused %i times is tried for two minutes', async (failures, tries, said) => {
  const { client, restore } = await clusterWith({});
  const prototype = Object.getPrototypeOf(client.resource(configmaps));
  const { create } = prototype;
  let count = 0;
  replace(prototype, 'create', function (this: unknown, ...args: unknown[]) {
    const isRefused =
      fieldOf(args[1], 'metadata', 'name') === 'a' && !fieldOf(args[2], 'dryRun') && ++count <= failures;
    return isRefused ? Promise.reject(errors.serviceUnavailable('busy')) : create.apply(this, args);
  });
  expect([afterPlan(await restore({ 'ConfigMap a': '' })).join('\n'), count]).toEqual([
    expect.stringMatching(said),
    tries,
  ]);
});

test('nothing is replaced if it cannot be kept for an undo', async () => {
  const { client, restore, get } = await clusterWith({ 'ConfigMap c': 'data: { a: new }' });
  const prototype = Object.getPrototypeOf(client.resource(secrets));
  const beforeChanges = async () => replace(prototype, 'create', () => Promise.reject(new Error('full')));
  expect([
    (await restore({ 'ConfigMap c': 'data: { a: old }' }, { beforeChanges })).at(-1),
    (await get('ConfigMap c')).data,
  ]).toEqual(['Error: nothing was changed: cannot keep what this would replace: full', { a: 'new' }]);
});
