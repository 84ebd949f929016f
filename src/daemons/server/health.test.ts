import { expect, test } from 'vitest';
import { StoreUnavailableError } from '../../control-plane/store/store.ts';
import type { HealthPath } from '../../kube/component-base/health-metrics.ts';
import { ServerHealth } from './health.ts';

async function failing(health: ServerHealth, path: HealthPath, store = { get: async () => undefined as undefined }) {
  const failed: string[] = [];
  for (const { name, check, except } of health.checks(store)) {
    if (!except?.includes(path) && (await check()) !== undefined) failed.push(name);
  }
  return failed;
}

test('/livez passes before readiness and during shutdown', async () => {
  let synced = false;
  const health = new ServerHealth({ health: () => (synced ? undefined : Promise.reject(new Error('not synced'))) });
  expect(await failing(health, '/readyz')).toEqual(['informer-sync', 'poststarthook/bootstrap-controller']);
  health.serviceCreated = true;
  expect(await failing(health, '/livez')).toEqual([]);
  expect(await failing(health, '/readyz')).toEqual(['informer-sync']);
  synced = true;
  expect(await failing(health, '/readyz')).toEqual([]);
  health.stopping = true;
  expect(await failing(health, '/readyz')).toEqual(['shutdown']);
  expect(await failing(health, '/livez')).toEqual([]);
});

test('a server without its store is unhealthy', async () => {
  const health = new ServerHealth({ health() {} });
  health.serviceCreated = true;
  const closed = { get: () => Promise.reject(new StoreUnavailableError('the store is closed')) };
  expect(await failing(health, '/livez', closed)).toEqual(['etcd']);
  expect(await failing(health, '/readyz', closed)).toEqual(['etcd', 'etcd-readiness']);
});
