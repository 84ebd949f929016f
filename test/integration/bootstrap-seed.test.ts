import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import { allGates, type FeatureGate } from '../../src/api/feature-gates.ts';
import { createControlPlane } from '../../src/cluster/server/control-plane.ts';
import { featuresOf } from '../../src/component-base/features.ts';
import { MemoryStore } from '../../src/store/memory.ts';
import { FakeClock } from '../../src/utils/async/clock.ts';
import { silent as log } from '../../src/utils/log.ts';

/** The stored text of all objects by key. A shared store gets them through the registry. */
async function stored(
  shared: boolean,
  elapsedMs = 0,
  gates: readonly FeatureGate[] = [],
): Promise<Map<string, string>> {
  const clock = new FakeClock();
  await clock.advance(elapsedMs);
  const store = new MemoryStore({ clock, log });
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const plane = await createControlPlane({
    store,
    shared,
    features: featuresOf(new Set(gates)),
    clock,
    log,
    serviceAccountKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    serviceClusterIpRange: '10.96.0.0/16',
    serviceNodePorts: [30000, 32767],
  });
  const { items } = await store.range('/registry/', '/registry0', {});
  await plane.close();
  await store.close();
  return new Map(items.map(({ key, value }) => [key, value.toString()]));
}

const UID = /"uid":"[^"]+"/;
const withoutUids = (objects: Map<string, string>) =>
  Object.fromEntries([...objects].map(([key, text]) => [key, text.replace(UID, '')]));

test.each([
  ['a first cluster', 0, []],
  ['a later one', 3_600_000, []],
  ['one with other feature gates', 0, [...allGates]],
])('seeded objects are what the registry stores in %s', async (_, elapsedMs, gates) => {
  const created = await stored(true, elapsedMs, gates);
  expect(created.size).toBeGreaterThan(180);
  expect(withoutUids(await stored(false, elapsedMs, gates))).toEqual(withoutUids(created));
});

test('clusters in one process share no UID', async () => {
  const texts = [...(await stored(false)).values(), ...(await stored(false)).values()];
  expect(new Set(texts.map((text) => UID.exec(text)?.[0])).size).toBe(texts.length);
});
