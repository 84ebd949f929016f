import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { memoryServer } from '../../../test/support/memory-server.ts';
import { NETWORKS_ANNOTATION } from '../../kube/api/contracts/multus.ts';
import { pods } from '../../kube/api/core/v1.gen.ts';
import { Informer } from '../../kube/client/informer.ts';
import { FakeClock } from '../../lib/async/clock.ts';
import { silent as log } from '../../lib/log.ts';
import { waitForMultus } from './multus-wait.ts';

async function setUp() {
  const clock = new FakeClock();
  const server = await memoryServer({ clock, namespaces: ['ns'] });
  const dir = mkdtempSync(join(tmpdir(), 'multus-'));
  const api = server.client.resource(pods);
  const informer = new Informer(api, {}, { clock, log });
  onTestFinished(async () => {
    informer.stop();
    await server.close();
    rmSync(dir, { recursive: true });
  });
  const write = (name: string, config: object) => {
    writeFileSync(join(dir, name), JSON.stringify(config));
    utimesSync(join(dir, name), clock.now() / 1000, clock.now() / 1000);
  };
  write('10-skiff.conflist', { plugins: [{ type: 'ptp' }] });
  const create = (name: string, image: string, { networks = '', path = '/data' } = {}) =>
    api.create('ns', {
      metadata: { name, annotations: { [NETWORKS_ANNOTATION]: networks } },
      spec: { containers: [{ name: 'main', image }], volumes: [{ name: 'dir', hostPath: { path } }] },
    });
  const [attached, plain] = [await create('attached', 'app', { networks: 'lan' }), await create('plain', 'app')];
  return { clock, api, dir, informer, write, create, attached, plain, refusal: waitForMultus(informer, dir, clock) };
}

test('a pod that asks for networks waits while Multus is installed and has no configuration', async () => {
  const { clock, api, dir, informer, write, create, attached, plain, refusal } = await setUp();
  await create('multus', 'example.com/multus-cni:thick', { path: '/etc/cni/net.d' });
  expect(refusal(attached)).toContain('not known yet');
  informer.start();
  await informer.hasSynced;
  expect(refusal(attached)).toMatch(/^waiting for Multus .* ns\/multus has not written/);
  expect(refusal(plain)).toBeUndefined();

  write('00-multus.conf', { type: 'multus-shim' });
  expect(refusal(attached)).toBeDefined();
  await clock.advance(1100);
  expect(refusal(attached)).toBeUndefined();

  rmSync(join(dir, '00-multus.conf'));
  await api.delete('ns', 'multus', { gracePeriodSeconds: 0 });
  await expect.poll(() => refusal(attached)).toContain('may be replaced');
  await clock.advance(15_000);
  expect(refusal(attached)).toBeUndefined();
});

test('other pods do not count as Multus', async () => {
  const { informer, create, attached, refusal } = await setUp();
  await create('tenant', 'multus');
  await create('other-plugin', 'example.com/multus/whereabouts', { path: '/etc/cni/net.d' });
  informer.start();
  await informer.hasSynced;
  expect(refusal(attached)).toBeUndefined();
});
