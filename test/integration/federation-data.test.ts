import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TEMPLATE_UID_ANNOTATION } from '../../src/addons/federation/api/names.ts';
import { placements } from '../../src/addons/federation/api/placement.ts';
import { propagationpolicies } from '../../src/addons/federation/api/policies.ts';
import { templatedeletions } from '../../src/addons/federation/api/template-deletion.ts';
import { adoptCopies } from '../../src/addons/federation/commands/adopt.ts';
import { unmanagedCopies } from '../../src/addons/federation/commands/copies.ts';
import { leaveFederation } from '../../src/addons/federation/commands/leave.ts';
import { pruneCopies } from '../../src/addons/federation/commands/prune.ts';
import { federationStatus } from '../../src/addons/federation/commands/status.ts';
import { deployments, statefulsets } from '../../src/api/apps/v1.gen.ts';
import { jobs } from '../../src/api/batch/v1.gen.ts';
import { namespaces, nodes, persistentvolumeclaims, pods, secrets } from '../../src/api/core/v1.gen.ts';
import type { KubeObject, ResourceType } from '../../src/api/resource.ts';
import { realClock } from '../../src/utils/clock.ts';
import { createPolicy, find, placementOf, selectorFor, workload } from '../support/federation.ts';
import { claimSpec, database, job, Site } from '../support/federation-site.ts';
import { RestorableHub } from '../support/restorable-hub.ts';

let hub: RestorableHub;
let a: Site;
let b: Site;
beforeAll(async () => {
  [hub, a, b] = await Promise.all([RestorableHub.start(), Site.start('a'), Site.start('b')]);
  for (const site of [a, b]) await site.join(hub);
});
afterAll(async () => {
  for (const cluster of [hub, a, b]) await cluster.stop();
});

const only = (name: string) => ({ clusterAffinity: { clusterNames: [name] }, replicaScheduling: {} });

/** A namespace whose workloads go to the member a. */
async function scenario(namespace: string) {
  await hub.client.resource(namespaces).create('', { metadata: { name: namespace } });
  const resourceSelectors = [deployments, statefulsets, jobs].map(selectorFor);
  await createPolicy(hub.client, namespace, { resourceSelectors, placement: only('a') });
  const patch = <T extends KubeObject>(type: ResourceType<T>, name: string, body: object) =>
    hub.client.resource(type).patch(namespace, name, { type: 'merge', body });
  return {
    patch,
    has: <T extends KubeObject>(site: Site, type: ResourceType<T>, names: readonly string[]) =>
      expect.poll(() => site.names(type, namespace)).toEqual(names),
    editPolicy: (body: object) => patch(propagationpolicies, 'policy', body),
    status: async (type: ResourceType, name: string) =>
      JSON.stringify((await placementOf(hub, type, namespace, name))?.status),
    unmanaged: async () =>
      (await unmanagedCopies(hub.client, { namespace })).copies.map((one) => `${one.member} ${one.name} ${one.state}`),
  };
}

async function cutOff(site: Site) {
  site.reachable = false;
  const state = async () => (await federationStatus(hub.client)).members.find(({ name }) => name === site.name)?.state;
  await expect.poll(state).toBe('Unreachable');
}

const mounts = (claimName: string, secretName: string) => ({
  volumes: [
    { name: 'files', persistentVolumeClaim: { claimName } },
    { name: 'key', secret: { secretName } },
  ],
});

describe('deletion', () => {
  test('keeps its propagation policy through a hub crash and a member outage', async () => {
    const ns = 'cascade';
    const { has } = await scenario(ns);
    const policies = ['Background', 'Foreground', 'Orphan'] as const;
    const api = () => hub.client.resource(statefulsets);
    for (const policy of policies) await api().create(ns, database(policy.toLowerCase(), 1));
    await has(a, pods, ['background-0', 'foreground-0', 'orphan-0']);
    await cutOff(a);
    await hub.crash();
    for (const policy of policies) await api().delete(ns, policy.toLowerCase(), { propagationPolicy: policy });
    await expect.poll(async () => (await api().list(ns)).items.map((one) => one.metadata.name)).toEqual(['foreground']);
    await hub.resume();
    await expect.poll(async () => (await hub.client.resource(placements).list(ns)).items).toEqual([]);
    const recorded = (await hub.client.resource(templatedeletions).list('')).items;
    expect(recorded.map(({ spec }) => `${spec.template.name} ${spec.propagationPolicy}`).sort()).toEqual(
      policies.map((policy) => `${policy.toLowerCase()} ${policy}`),
    );
    await hub.crash();
    a.reachable = true;
    await hub.resume();
    await has(a, statefulsets, []);
    await has(a, persistentvolumeclaims, ['data-orphan-0']);
    await has(a, pods, ['orphan-0']);
  });

  test('a template replaced during an outage replaces its copy, and a deleted namespace empties it', async () => {
    const ns = 'replace';
    const { has } = await scenario(ns);
    await hub.client.resource(deployments).create(ns, workload('web', 1));
    await has(a, deployments, ['web']);
    await cutOff(a);
    await hub.client.resource(deployments).delete(ns, 'web');
    await hub.client.resource(deployments).create(ns, { ...workload('other', 1), metadata: { name: 'web' } });
    a.reachable = true;
    await expect
      .poll(async () => (await find(a, deployments, ns, 'web'))?.spec.selector?.matchLabels)
      .toEqual({ app: 'other' });
    await hub.client.resource(namespaces).delete('', ns);
    await has(a, deployments, []);
    await expect.poll(() => find(hub, namespaces, '', ns)).toBeUndefined();
  });

  test('a dependency that is no longer referenced stays until its own template is deleted', async () => {
    const ns = 'unreferenced';
    const { has, patch, unmanaged } = await scenario(ns);
    await hub.client.resource(secrets).create(ns, { metadata: { name: 'key' } });
    await hub.client.resource(persistentvolumeclaims).create(ns, { metadata: { name: 'files' }, spec: claimSpec });
    await hub.client.resource(deployments).create(ns, workload('app', 1, mounts('files', 'key')));
    await has(a, secrets, ['key']);
    await has(a, persistentvolumeclaims, ['files']);
    await patch(deployments, 'app', { spec: { template: { spec: { volumes: null } } } });
    await expect.poll(unmanaged).toEqual(['a files Kept', 'a key Kept']);
    await hub.client.resource(persistentvolumeclaims).delete(ns, 'files');
    await has(a, persistentvolumeclaims, []);
    await has(a, secrets, ['key']);
  });

  test('a disabled add-on blocks no deletion and records none; the data of the last release is taken over', async () => {
    const ns = 'disabled';
    const { has, unmanaged } = await scenario(ns);
    for (const name of ['gone', 'old']) await hub.client.resource(statefulsets).create(ns, database(name, 1));
    await has(a, pods, ['gone-0', 'old-0']);
    await hub.disable();
    await hub.client.resource(statefulsets).delete(ns, 'gone', { propagationPolicy: 'Foreground' });
    await expect.poll(() => find(hub, statefulsets, ns, 'gone')).toBeUndefined();
    const spec = { templateUid: null, replicas: null, hasVolumes: null, assignments: [{ cluster: 'a', replicas: 1 }] };
    await hub.client.resource(placements).patch(ns, 'statefulset-old', { type: 'merge', body: { spec } });
    const metadata = { annotations: { [TEMPLATE_UID_ANNOTATION]: null } };
    await a.client.resource(statefulsets).patch(ns, 'old', { type: 'merge', body: { metadata } });
    a.reachable = false;
    await hub.resume();
    await expect.poll(async () => (await placementOf(hub, statefulsets, ns, 'old'))?.spec.templateUid).toBeDefined();
    await hub.client.resource(statefulsets).delete(ns, 'old');
    a.reachable = true;
    await has(a, persistentvolumeclaims, ['data-gone-0']);
    await expect.poll(unmanaged).toEqual(['a gone Unknown']);
  });
});

describe('restore', () => {
  test('keeps what the backup lacks, until it is adopted or pruned', async () => {
    const ns = 'restore';
    const { has, patch, status, unmanaged } = await scenario(ns);
    await hub.client.resource(statefulsets).create(ns, database('db', 1));
    await hub.client.resource(jobs).create(ns, job('done'));
    await expect
      .poll(async () => (await placementOf(hub, jobs, ns, 'done'))?.spec.assignments?.[0]?.created)
      .toBe(true);
    const backup = await hub.backUp();
    await patch(statefulsets, 'db', { spec: { replicas: 2 } });
    await hub.client.resource(jobs).delete(ns, 'done', { propagationPolicy: 'Background' });
    await hub.client.resource(jobs).create(ns, job('running'));
    await hub.client.resource(secrets).create(ns, { metadata: { name: 'key' } });
    await hub.client.resource(persistentvolumeclaims).create(ns, { metadata: { name: 'files' }, spec: claimSpec });
    await hub.client.resource(deployments).create(ns, workload('app', 1, mounts('files', 'key')));
    const claims = ['data-db-0', 'data-db-1', 'files'];
    await has(a, persistentvolumeclaims, claims);
    await has(a, jobs, ['running']);
    await has(a, secrets, ['key']);
    const { uid } = (await a.client.resource(jobs).get(ns, 'running')).metadata;

    await hub.restore(backup);
    await expect.poll(() => status(jobs, 'done')).toContain('its copy has started and is gone');
    await expect
      .poll(async () => (await find(a, statefulsets, ns, 'db'))?.spec)
      .toMatchObject({ replicas: 1, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } });
    expect(await unmanaged()).toEqual(['a app Unknown', 'a running Unknown', 'a files Unknown', 'a key Unknown']);

    const lines: string[] = [];
    const options = { namespace: ns, report: (line: string) => void lines.push(line) };
    await expect(pruneCopies(hub.client, { ...options, objects: ['sts/db'] })).rejects.toThrow('no unmanaged copy');
    await hub.client.resource(propagationpolicies).delete(ns, 'policy');
    expect(await adoptCopies(hub.client, { ...options, objects: ['job/running'] })).toEqual([]);
    await pruneCopies(hub.client, options);
    expect(await adoptCopies(hub.client, options)).toEqual([]);
    expect(lines).toEqual([
      'Adopted Job restore/running in a.',
      'Deleted Deployment restore/app in a.',
      'Kept PersistentVolumeClaim restore/files in a, which may hold data; name it, or add --delete-volumes.',
      'Deleted Secret restore/key in a.',
      'Adopted PersistentVolumeClaim restore/files in a.',
    ]);
    await expect.poll(() => status(jobs, 'running')).toContain('"reason":"Applied"');
    await expect.poll(() => status(persistentvolumeclaims, 'files')).toContain('"reason":"Applied"');
    expect(await unmanaged()).toEqual([]);
    expect(await a.names(persistentvolumeclaims, ns)).toEqual(claims);
    expect((await a.client.resource(jobs).list(ns)).items.map(({ metadata }) => metadata.uid)).toEqual([uid]);
    expect(await b.names(jobs, ns)).toEqual([]);
  });
});

test("failback keeps the returning member's copy, and does not trust its old status", async () => {
  const ns = 'failback';
  const { editPolicy, status } = await scenario(ns);
  const clusterTolerations = [{ operator: 'Exists', tolerationSeconds: 0 }];
  await editPolicy({ spec: { placement: { clusterAffinity: null, clusterTolerations } } });
  await hub.client.resource(deployments).create(ns, workload('web', 4));
  await expect.poll(async () => (await find(hub, deployments, ns, 'web'))?.status.availableReplicas).toBe(4);
  const { uid } = (await a.client.resource(deployments).get(ns, 'web')).metadata;
  await cutOff(a);
  await expect.poll(() => status(deployments, 'web')).toContain('"summary":"b=4"');
  // The API server answers before the node is Ready.
  await a.client.resource(nodes).create('', { metadata: { name: 'booting' } });
  a.reachable = true;
  await expect.poll(() => status(deployments, 'web')).toContain('"reason":"not ready"');
  await realClock.sleep(300);
  await a.client.resource(nodes).delete('', 'booting');
  await expect.poll(() => status(deployments, 'web')).toContain('"summary":"a=2 b=2+2"');
  expect((await find(a, deployments, ns, 'web'))?.metadata.uid).toBe(uid);
});

describe('workloads with volumes, and Jobs', () => {
  test('move-volumes keeps the old claims, and only a scale-down by the user deletes one', async () => {
    const ns = 'move';
    const { has, patch, editPolicy, unmanaged } = await scenario(ns);
    await hub.client.resource(statefulsets).create(ns, database('db', 3));
    await has(a, pods, ['db-0', 'db-1', 'db-2']);
    await expect
      .poll(async () => (await find(a, statefulsets, ns, 'db'))?.spec.persistentVolumeClaimRetentionPolicy?.whenScaled)
      .toBe('Delete');
    await patch(statefulsets, 'db', { spec: { replicas: 2 } });
    await has(a, persistentvolumeclaims, ['data-db-0', 'data-db-1']);
    const annotations = { 'federation.skiff.dev/move-volumes': 'true' };
    await editPolicy({ metadata: { annotations }, spec: { placement: only('b') } });
    await has(b, pods, ['db-0', 'db-1']);
    await has(a, pods, []);
    await expect.poll(unmanaged).toEqual(['a db Kept']);
    expect(await a.names(persistentvolumeclaims, ns)).toEqual(['data-db-0', 'data-db-1']);
  });

  test('a StatefulSet that adopts orphaned pods keeps the claims of those beyond its share', async () => {
    const ns = 'surplus';
    const { has, editPolicy } = await scenario(ns);
    await editPolicy({ metadata: { annotations: { 'federation.skiff.dev/move-volumes': 'true' } } });
    await hub.client.resource(statefulsets).create(ns, database('db', 2));
    await has(a, pods, ['db-0', 'db-1']);
    await hub.client.resource(statefulsets).delete(ns, 'db', { propagationPolicy: 'Orphan' });
    await has(a, statefulsets, []);
    await expect.poll(() => find(hub, statefulsets, ns, 'db')).toBeUndefined();
    await editPolicy({ spec: { placement: { clusterAffinity: null } } });
    await hub.client.resource(statefulsets).create(ns, database('db', 2));
    await has(a, pods, ['db-0']);
    await expect
      .poll(async () => (await find(a, statefulsets, ns, 'db'))?.spec.persistentVolumeClaimRetentionPolicy?.whenScaled)
      .toBe('Delete');
    expect(await a.names(persistentvolumeclaims, ns)).toEqual(['data-db-0', 'data-db-1']);
  });

  test('stay through a policy edit, an orphan deletion, a deleted Placement, and leaving and joining', async () => {
    const ns = 'pinned';
    const { has, editPolicy, status } = await scenario(ns);
    await hub.client.resource(statefulsets).create(ns, database('db', 1));
    await hub.client.resource(jobs).create(ns, job('once'));
    await has(a, persistentvolumeclaims, ['data-db-0']);
    await has(a, jobs, ['once']);
    await editPolicy({ spec: { placement: only('b') } });
    await hub.client.resource(statefulsets).delete(ns, 'db', { propagationPolicy: 'Orphan' });
    await has(a, statefulsets, []);
    await expect.poll(() => find(hub, statefulsets, ns, 'db')).toBeUndefined();
    await hub.client.resource(statefulsets).create(ns, database('db', 1));
    await has(a, statefulsets, ['db']);
    await hub.client.resource(placements).deleteCollection(ns);
    await expect
      .poll(async () =>
        (await hub.client.resource(placements).list(ns)).items.map(({ metadata }) => metadata.deletionTimestamp),
      )
      .toEqual([undefined, undefined]);
    const both = () => Promise.all([status(statefulsets, 'db'), status(jobs, 'once')]);
    const showing = (text: string) => [expect.stringContaining(text), expect.stringContaining(text)];
    await expect.poll(both).toEqual(showing('not in clusterNames; the workload has volumes or runs once, so it stays'));

    await leaveFederation(hub.client, { name: 'a' });
    await expect.poll(both).toEqual(showing('it stays in a, which has left the federation'));
    await a.join(hub, { tier: 'a' }, 'renamed');
    await expect.poll(both).toEqual(showing('"summary":"renamed'));
    expect([await b.names(statefulsets, ns), await b.names(jobs, ns)]).toEqual([[], []]);
    expect(await a.names(persistentvolumeclaims, ns)).toEqual(['data-db-0']);
  });
});
