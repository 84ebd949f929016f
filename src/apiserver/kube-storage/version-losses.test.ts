import { expect, test } from 'vitest';
import { memoryServer } from '../../../test/support/memory-server.ts';
import { certificate } from '../../../test/support/pod-signer.ts';
import { clustertrustbundles } from '../../api/certificates/v1.gen.ts';
import { API_SERVER_SIGNER, publishedBundleName } from '../../api/helpers/pod-certificates.ts';
import { csinodes } from '../../api/storage/v1.gen.ts';
import { MemoryStore } from '../../store/memory.ts';
import { FakeClock } from '../../utils/async/clock.ts';
import { findLosses } from './version-losses.ts';

test("lowering 1.37 loses a user's trust bundle, but nothing that the cluster adds by itself", async () => {
  const clock = new FakeClock();
  const store = new MemoryStore({ clock });
  const { client, close } = await memoryServer({ clock, store, minor: 37 });
  const trustBundle = certificate('ca');
  const bundles = client.resource(clustertrustbundles);
  await bundles.create('', {
    metadata: { name: publishedBundleName(trustBundle) },
    spec: { signerName: API_SERVER_SIGNER, trustBundle },
  });
  await bundles.create('', { metadata: { name: 'own' }, spec: { trustBundle } });
  await client.resource(csinodes).create('', { metadata: { name: 'n' }, spec: { drivers: [] } });
  expect(await findLosses(store, undefined, { from: 37, to: 36 })).toEqual([
    { what: 'the kind', resource: 'clustertrustbundles.certificates.k8s.io', example: 'own', count: 1 },
  ]);
  await close();
});
