import { expect, test, vi } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { podSpec } from '../../../../test/support/restore-fixture.ts';
import { memoryCluster } from '../../../../test/support/served-cluster.ts';
import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import { configmaps, nodes, resourcequotas } from '../../../kube/api/core/v1.gen.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { objectOf } from '../objects/objects.testing.ts';
import { untyped } from '../objects/objects.ts';
import { awaitsItsStatus, linkOwners, restoreManagers, restoreStatus } from './settle.ts';
import { FIELD_MANAGER } from './write-object.ts';

const by = (manager: string) => `metadata: { managedFields: [{ manager: ${manager} }] }`;

test.each([
  [true, 'status: { active: 1 }', 'create', true],
  [true, 'status: { active: 1 }', 'unchanged', false],
  [true, 'status: { startTime: x }', 'unchanged', false],
  [true, 'status: { succeeded: 1 }', 'unchanged', false],
  [true, `status: { failed: 1 }, ${by('kubectl')}`, 'replace', false],
  [true, `status: { failed: 1 }, ${by(FIELD_MANAGER)}`, 'unchanged', true],
  [true, by('kubectl'), 'unchanged', true],
  [false, '', 'create', false],
] as const)('a Job with suspend %s and %s, planned as %s, awaits its status: %s', (suspend, more, action, awaits) => {
  expect(awaitsItsStatus(objectOf('Job.batch', `spec: { suspend: ${suspend} }, ${more}`), action)).toBe(awaits);
});

const TIME = '2025-01-01T00:00:00Z';

test.each([
  ['Complete', true, undefined, ['SuccessCriteriaMet', 'Complete'], false],
  ['FailureTarget Failed', true, true, ['FailureTarget', 'Failed'], true],
  ['Failed', true, false, ['FailureTarget', 'Failed'], false],
  ['Failed', false, true, undefined, false],
  ['Suspended', true, false, undefined, true],
])('a Job that was %s, with suspend %s here and %s in the source', async (had, here, there, types, suspend) => {
  const { client, add } = await memoryCluster();
  const spec = `spec: { suspend: ${here}, template: { spec: { restartPolicy: Never, ${podSpec()} } } }`;
  const live = await add(jobs, 'x', objectOf('Job.batch', spec));
  const conditions = had.split(' ').map((type) => ({ type, status: 'True' }));
  const status = { startTime: TIME, active: 1, conditions, ...(had === 'Complete' && { completionTime: TIME }) };
  const source = objectOf('Job.batch', JSON.stringify({ spec: { suspend: there }, status }).slice(1, -1));
  await restoreStatus(client, { source, type: untyped(jobs), isCustom: false, action: 'create' }, live);
  const job = await client.resource(jobs).get('default', 'x');
  expect([job.status.conditions?.map(({ type }) => type), job.spec.suspend]).toEqual([types, suspend]);
});

test.each([
  [true, 'create', {}, 'status: { hard: { pods: "1" } }', '1'],
  [true, 'replace', undefined, 'status: { hard: { pods: "1" } }', '1'],
  [true, 'replace', {}, 'status: { hard: { pods: "1" } }', '2'],
  [false, 'create', undefined, 'status: { hard: { pods: "1" } }', '2'],
  [true, 'create', {}, '', '2'],
] as const)('custom: %s, planned as %s with the status %j, from "%s"', async (isCustom, action, status, had, pods) => {
  const { client, add } = await memoryCluster();
  const [type, source] = [untyped(resourcequotas), objectOf('ResourceQuota', had)];
  const live = await add(type, 'x', { status: { hard: { pods: '2' } } });
  await restoreStatus(client, { source, type, isCustom, action }, { ...live, status });
  expect(fieldOf(await client.resource(type).get('default', 'x'), 'status', 'hard')).toEqual({ pods });
});

test('a kind without a status subresource gets its status in a patch, but not after another failure', async () => {
  const { client, add } = await memoryCluster();
  const [type, source] = [untyped(configmaps), objectOf('ConfigMap', 'status: { id: 7, observedGeneration: 3 }')];
  const [live, api] = [await add(type, 'x'), client.resource(type)];
  replace(client, 'resource', () => api);
  const patch = vi.spyOn(api, 'patch');
  const restore = () => restoreStatus(client, { source, type, isCustom: true, action: 'create' }, live);
  await restore();
  vi.spyOn(api, 'updateStatus').mockRejectedValue(new Error('down'));
  await expect(restore()).rejects.toThrow('down');
  expect(patch.mock.calls).toEqual([['default', 'x', { type: 'merge', body: { status: { id: 7 } } }]]);
});

const entry = (manager: string, subresource?: string) => ({
  manager,
  subresource,
  operation: 'Update',
  apiVersion: 'v1',
  fieldsType: 'FieldsV1',
  fieldsV1: { 'f:data': {} },
});

test.each([
  [FIELD_MANAGER, [entry('helm'), entry('operator', 'status'), entry(FIELD_MANAGER)], ['helm']],
  [FIELD_MANAGER, [], []],
  ['kubectl', [entry('helm')], ['kubectl']],
])('an object that %s wrote gets back the managers of its source', async (fieldManager, managedFields, managers) => {
  const { client } = await memoryCluster();
  const api = client.resource(configmaps);
  const live = await api.create('default', { metadata: { name: 'x' }, data: { a: 'b' } }, { fieldManager });
  await restoreManagers(client, configmaps, { ...live, metadata: { ...live.metadata, managedFields } }, live);
  expect((await api.get('default', 'x')).metadata.managedFields?.map(({ manager }) => manager) ?? []).toEqual(managers);
});

/** Like "ConfigMap/a!", where "!" marks the controller. */
const referenceTo = (text: string, uid = 'old') => {
  const [kind = '', name = ''] = text.split(/[/!]/);
  return { apiVersion: 'v1', kind, name, uid, controller: text.endsWith('!') };
};

test.each([
  ['ConfigMap/a! Node/n', 'ConfigMap', false, '', 'a n', ''],
  ['ConfigMap/a Node/n', 'ConfigMap', true, '', 'a', 'n'],
  ['ConfigMap/a Node/n', 'Node', false, '', 'n', 'a'],
  ['ConfigMap/gone ConfigMap/ending Widget/w', 'ConfigMap', false, '', '', 'gone ending w'],
  ['ConfigMap/a! Node/n', 'ConfigMap', false, 'ConfigMap/b!', 'b n', ''],
  ['ConfigMap/a! ConfigMap/b', 'ConfigMap', false, 'ConfigMap/b', 'b a', ''],
])('the owners %s of a %s, as a copy: %s, that has "%s"', async (owners, kind, isCopy, had, linked, absent) => {
  const { client, add } = await memoryCluster();
  const uids = new Map<string, string | undefined>();
  for (const name of ['a', 'b']) uids.set(name, (await add(configmaps, name)).metadata.uid);
  uids.set('n', (await add(nodes, 'n')).metadata.uid);
  await add(configmaps, 'ending', { metadata: { finalizers: ['example.com/keep'] } });
  await client.resource(configmaps).delete('default', 'ending');
  const type = untyped(kind === 'Node' ? nodes : configmaps);
  const target = await add(type, 'x', { metadata: { ownerReferences: had ? [referenceTo(had, uids.get('b'))] : [] } });
  const ownerReferences = owners.split(' ').map((one) => referenceTo(one));
  const typeOf = (one: { kind?: string }) =>
    [untyped(nodes), untyped(configmaps)].find(({ kind }) => kind === one.kind);
  const source = { ...target, metadata: { ...target.metadata, ownerReferences } };
  const left = await linkOwners({ client, typeOf, isCopy }, source, target);
  const now = (await client.resource(type).get(target.metadata.namespace ?? '', 'x')).metadata.ownerReferences ?? [];
  const names = now.map(({ name, uid }) => (uid === uids.get(name) ? name : uid));
  expect([names.join(' '), left.map(({ name }) => name).join(' ')]).toEqual([linked, absent]);
});
