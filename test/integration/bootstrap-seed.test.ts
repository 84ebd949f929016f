import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { createControlPlane } from '../../src/cluster/server/control-plane.ts';
import { MemoryStore } from '../../src/store/memory.ts';
import { FakeClock } from '../../src/utils/async/clock.ts';
import { silent as log } from '../../src/utils/log.ts';

/** The stored text of the RBAC objects by key, without UIDs. A shared store gets them through the registry. */
async function storedRbac(shared: boolean): Promise<Record<string, string>> {
  const clock = new FakeClock();
  const store = new MemoryStore({ clock, log });
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const plane = await createControlPlane({
    store,
    shared,
    clock,
    log,
    serviceAccountKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    serviceClusterIpRange: '10.96.0.0/16',
    serviceNodePorts: [30000, 32767],
  });
  const { items } = await store.range('/registry/', '/registry0', {});
  await plane.close();
  await store.close();
  const rbac = items.filter(({ key }) => /^\/registry\/(cluster)?role/.test(key));
  return Object.fromEntries(rbac.map(({ key, value }) => [key, value.toString().replace(/"uid":"[^"]+"/, '')]));
}

test('seeded roles and bindings are what the registry stores', async () => {
  const created = await storedRbac(true);
  expect(Object.keys(created).length).toBeGreaterThan(130);
  expect(await storedRbac(false)).toEqual(created);
});
