import { expect, onTestFinished, test } from 'vitest';
import { testControlPlane } from '../../../test/support/memory-control-plane.ts';
import { traefikTypes } from '../../addons/ingress/v1/classes/traefik-resources.ts';
import { crdOf, traefikCrds } from '../../addons/ingress/v1/traefik/crds.ts';
import { installSnapshotApi } from '../../addons/snapshots/install.ts';
import { realClock } from '../../lib/async/clock.ts';
import { customresourcedefinitions } from '../api/apiextensions/v1.gen.ts';
import { SHARED_CRD_LABEL } from '../api/contracts/shared-crds.ts';
import { volumesnapshots } from '../api/contracts/volume-snapshots.ts';
import { installCrds, OWNER_LABEL } from './install-crds.ts';

const helm = { 'meta.helm.sh/release-name': 'nfs', 'meta.helm.sh/release-namespace': 'storage' };
const [type] = traefikTypes as [(typeof traefikTypes)[number]];
const middlewares = crdOf(type);
const SNAPSHOTS = 'volumesnapshots.snapshot.storage.k8s.io';

async function start() {
  const plane = await testControlPlane();
  onTestFinished(() => plane.close());
  const client = plane.client('skiff');
  const crds = client.resource(customresourcedefinitions);
  return {
    client,
    crds,
    serveTraefik: () => installCrds(client, realClock, { addon: 'ingress', crds: [], shared: traefikCrds }),
    enableSnapshots: () => installSnapshotApi(client, { env: {}, clock: realClock }),
    /** Applies the CRD with another schema, server-side and without force. */
    async installOriginal(name: string, annotations = {}) {
      const { apiVersion, kind, spec } = await crds.get('', name);
      const schema = {
        openAPIV3Schema: { type: 'object', description: 'original', 'x-kubernetes-preserve-unknown-fields': true },
      };
      const versions = spec.versions.map((version) => ({ ...version, schema }));
      const body = { apiVersion, kind, metadata: { name, annotations }, spec: { ...spec, versions } };
      await crds.patch('', name, { type: 'apply', body }, { fieldManager: 'helm' });
    },
    isOriginal: async (name: string) =>
      (await crds.get('', name)).spec.versions[0]?.schema?.openAPIV3Schema?.description === 'original',
  };
}

test("the original applies over Skiff's CRDs without a conflict, and Skiff then leaves them alone", async () => {
  const { serveTraefik, enableSnapshots, installOriginal, isOriginal } = await start();
  const names = [middlewares.metadata.name, SNAPSHOTS];
  for (let i = 0; i < 2; i++) await Promise.all([serveTraefik(), enableSnapshots()]);
  for (const name of names) await installOriginal(name);
  await Promise.all([serveTraefik(), enableSnapshots()]);
  expect(await Promise.all(names.map(isOriginal))).toEqual([true, true]);
});

test('a CRD of an earlier release is shared by the command that installed it', async () => {
  const { crds, serveTraefik, installOriginal } = await start();
  const { name } = middlewares.metadata;
  const body = { ...middlewares, metadata: { name, labels: { [OWNER_LABEL]: 'ingress' } } };
  await crds.patch('', name, { type: 'apply', body }, { fieldManager: 'skiff-ingress' });
  await expect(installOriginal(name)).rejects.toThrow('conflict');
  await serveTraefik();
  await installOriginal(name);
});

test("uninstalling the original keeps the group's CRDs while the user has objects, until the label is removed", async () => {
  const { client, crds, enableSnapshots, installOriginal } = await start();
  await enableSnapshots();
  const classes = 'volumesnapshotclasses.snapshot.storage.k8s.io';
  for (const name of [SNAPSHOTS, classes]) await installOriginal(name, helm);
  // Skiff's own VolumeSnapshotClass is no reason.
  await crds.delete('', classes, { dryRun: true });
  const spec = { source: { persistentVolumeClaimName: 'data' } };
  await client.resource(volumesnapshots).create('default', {
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshot',
    metadata: { name: 'nightly' },
    spec,
  });
  for (const name of [SNAPSHOTS, classes])
    await expect(crds.delete('', name)).rejects.toThrow(
      'kubectl delete secret --namespace=storage --selector=owner=helm,name=nfs',
    );
  await crds.patch('', SNAPSHOTS, { type: 'merge', body: { metadata: { labels: { [SHARED_CRD_LABEL]: null } } } });
  await crds.delete('', SNAPSHOTS);
});

test('a CRD that only Skiff has written is deleted on request, with its objects', async () => {
  const { client, crds, serveTraefik } = await start();
  await serveTraefik();
  await client
    .resource(type)
    .create('default', { apiVersion: 'traefik.io/v1alpha1', kind: type.kind, metadata: { name: 'one' } });
  await crds.delete('', middlewares.metadata.name);
  await expect.poll(async () => (await crds.list('')).items.length).toBe(traefikCrds.length - 1);
});

test('an add-on does not overwrite its CRD after a chart has taken that over', async () => {
  const { client, installOriginal, isOriginal } = await start();
  await installCrds(client, realClock, { addon: 'queues', crds: [], shared: [middlewares] });
  await installOriginal(middlewares.metadata.name, helm);
  await expect(installCrds(client, realClock, { addon: 'queues', crds: [middlewares] })).rejects.toThrow(
    'disable the add-on queues',
  );
  expect(await isOriginal(middlewares.metadata.name)).toBe(true);
});
