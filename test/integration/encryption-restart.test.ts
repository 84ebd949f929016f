import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, assert, beforeEach, expect, test } from 'vitest';
import { Encryption } from '../../src/control-plane/apiserver/encryption/encryption.ts';
import { startStorageVersionMigrator } from '../../src/control-plane/controllers/storageversionmigrator/storage-version-migrator.ts';
import { LmdbStore } from '../../src/control-plane/store/lmdb/lmdb-store.ts';
import { podtemplates, type Secret, secrets } from '../../src/kube/api/core/v1.gen.ts';
import { allGates } from '../../src/kube/api/feature-gates.ts';
import { migrationIs } from '../../src/kube/api/helpers/storage-version-migrations.ts';
import { storageversionmigrations } from '../../src/kube/api/storagemigration/v1beta1.gen.ts';
import type { Client, ResourceClient } from '../../src/kube/client/client.ts';
import { InformerFactory } from '../../src/kube/client/informer.ts';
import { createEventRecorder } from '../../src/kube/client/recorder.ts';
import { loopbackUser } from '../../src/kube/component-base/authentication/user.ts';
import { featuresOf } from '../../src/kube/component-base/features.ts';
import { realClock, settle } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { eventually } from '../support/eventually.ts';
import { testControlPlane } from '../support/memory-control-plane.ts';

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'skiff-encrypted-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const keys = (n: number) => ({ keys: [{ name: `k${n}`, secret: Buffer.alloc(32, n).toString('base64') }] });

/** Starts a control plane over the same data directory, with these encryption providers for Secrets. */
async function running<T>(
  providers: readonly object[],
  use: (
    client: ResourceClient<Secret>,
    whole: Client,
    plane: Awaited<ReturnType<typeof testControlPlane>>,
  ) => Promise<T>,
  features = featuresOf(allGates),
): Promise<T> {
  const path = join(directory, 'encryption.yaml');
  const kind = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' };
  writeFileSync(path, JSON.stringify({ ...kind, resources: [{ resources: ['secrets', 'podtemplates'], providers }] }));
  const encryption = await Encryption.load({ path, reload: false, clock: realClock, log: silent });
  const store = await LmdbStore.open({ path: join(directory, 'store'), clock: realClock, log: silent });
  try {
    const plane = await testControlPlane({
      store,
      encryption,
      features,
      authorizationMode: 'AlwaysAllow',
    });
    try {
      return await use(plane.client('test').resource(secrets), plane.client('test'), plane);
    } finally {
      await plane.close();
    }
  } finally {
    encryption.close();
    await store.close();
  }
}

/** The words that occur in the store's files, including history and free pages. */
function onDisk(words: readonly string[]): readonly string[] {
  const store = join(directory, 'store');
  const files = readdirSync(store).map((name) => readFileSync(join(store, name)).toString('latin1'));
  return words.filter((word) => files.some((text) => text.includes(word)));
}

const encoded = (text: string) => Buffer.from(text).toString('base64');
const word = { created: 'a word that was created', updated: 'a word that was updated', plain: 'a word in the clear' };

test('with encryption at rest, no created, updated or deleted Secret is on disk in plaintext', async () => {
  await running([{ aesgcm: keys(1) }], async (client) => {
    const made = await client.create('default', { metadata: { name: 's' }, data: { a: encoded(word.created) } });
    await client.update({ ...made, data: { a: encoded(word.updated) } });
    await client.delete('default', 's');
    await client.create('default', { metadata: { name: 't' }, data: { a: encoded(word.created) } });
  });
  expect(onDisk([encoded(word.created), encoded(word.updated)])).toEqual([]);
});

test('Secrets stay readable across key rotation, and a no-op update re-encrypts them', async () => {
  await running([{ identity: {} }], (client) =>
    client.create('default', { metadata: { name: 's' }, data: { a: encoded(word.plain) } }),
  );
  expect(onDisk([encoded(word.plain)])).toHaveLength(1);
  await running([{ secretbox: keys(2) }, { identity: {} }], async (client) => {
    const found = await client.get('default', 's');
    expect(found.data).toEqual({ a: encoded(word.plain) });
    const again = await client.update(found);
    expect(again.metadata.resourceVersion).not.toBe(found.metadata.resourceVersion);
    // It is not stale any more.
    expect((await client.update(again)).metadata.resourceVersion).toBe(again.metadata.resourceVersion);
  });
  await running([{ secretbox: keys(2) }], async (client) => {
    expect((await client.get('default', 's')).data).toEqual({ a: encoded(word.plain) });
  });
});

test('a server without the key fails to start and names the unreadable Secret', async () => {
  await running([{ aescbc: keys(1) }], (client) =>
    client.create('default', { metadata: { name: 's' }, data: { a: encoded(word.plain) } }),
  );
  await expect(running([{ aescbc: keys(2) }], async () => {})).rejects.toThrow(
    'unable to transform key "/registry/secrets/default/s": no matching key was found for the provided AES transformer',
  );
});

test('the old key can be removed after a storage version migration', async () => {
  const data = { a: encoded(word.plain) };
  await running([{ aescbc: keys(1) }], (client) =>
    client.create('default', { metadata: { name: 's' }, data, immutable: true }),
  );
  await running([{ aesgcm: keys(2) }, { aescbc: keys(1) }], async (_, client) => {
    const parts = { client, clock: realClock, log: silent };
    const informers = new InformerFactory(client, parts);
    const recorder = createEventRecorder({ ...parts, component: 'test' });
    const migrator = startStorageVersionMigrator({ ...parts, informers, recorder });
    informers.start();
    const api = client.resource(storageversionmigrations);
    await api.create('', { metadata: { name: 'm' }, spec: { resource: { resource: 'secrets' } } });
    while (!migrationIs(await api.get('', 'm'), 'Succeeded')) await settle();
    await migrator.stop();
    informers.stop();
  });
  expect((await running([{ aesgcm: keys(2) }], (client) => client.get('default', 's'))).data).toEqual(data);
});

test('from 1.37, an unsafe delete removes an object whose key is lost, and the others can be listed again', async () => {
  const features = featuresOf(new Set(), 37);
  const create = (name: string) => (_: unknown, whole: Client) =>
    whole
      .resource(podtemplates)
      .create('default', { metadata: { name }, template: { spec: { containers: [{ name: 'c', image: 'i' }] } } });
  await running([{ aesgcm: keys(1) }], create('lost'), features);
  await running([{ aesgcm: keys(2) }, { aesgcm: keys(1) }], create('kept'), features);
  const names = await running(
    [{ aesgcm: keys(2) }],
    async (_, whole, { core }) => {
      const client = whole.resource(podtemplates);
      await expect(client.list('default')).rejects.toThrow('unable to transform key');
      const resource = core.resources.find('', 'v1', 'podtemplates');
      assert(resource);
      const target = { resource, namespace: 'default', name: 'lost', subresource: '' };
      const context = { user: loopbackUser, userAgent: 'test', warn: () => {} };
      await core.delete(context, target, { ignoreStoreReadErrorWithClusterBreakingPotential: true });
      return (await eventually(() => client.list('default'))).items.map(({ metadata }) => metadata.name);
    },
    features,
  );
  expect(names).toEqual(['kept']);
});
