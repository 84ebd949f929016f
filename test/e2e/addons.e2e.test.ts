import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { whyNoContainers, whyNoKubectl } from './requirements.ts';
import { eventually, SkiffCluster } from './skiff-cluster.ts';
import { startWeb } from './web.ts';

const reason = whyNoContainers() ?? whyNoKubectl();
if (reason) console.log(`end-to-end tests of add-ons are skipped: ${reason}`);

describe.skipIf(reason !== undefined)('skiff addon', () => {
  let cluster: SkiffCluster;
  const kubectl = (command: string) => cluster.tryKubectl(command.split(' '));
  const resolve = () => kubectl('exec deploy/web -- timeout 2 nslookup -type=a web.default.svc.cluster.local');

  beforeAll(async () => {
    cluster = await SkiffCluster.create('addons');
    await cluster.up('--disable', 'metrics-server');
    await startWeb(cluster);
  });
  afterAll(() => cluster?.remove());

  it('lists add-ons and respects --disable', async () => {
    const { stdout } = await cluster.skiff('addon', 'list');
    expect(stdout).toMatch(/^dns +enabled/m);
    expect(stdout).toMatch(/^metrics-server +disabled/m);
    expect((await kubectl('top nodes')).stderr).toContain('Metrics API not available');
    expect(await cluster.skiff('addon', 'enable', 'metrics-server')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--disable metrics-server'),
    });
    expect(await cluster.skiff('addon', 'enable', 'typo')).toMatchObject({ code: 2 });
  });

  it('disables and enables DNS on a running cluster', async () => {
    expect((await resolve()).code).toBe(0);
    expect(await cluster.skiff('addon', 'disable', 'dns')).toMatchObject({ code: 0 });
    expect((await kubectl('get service kube-dns -n kube-system')).stderr).toContain('NotFound');
    await eventually(async () => expect((await resolve()).code).not.toBe(0));
    await eventually(async () => expect((await cluster.namespace.run('ss', ['-uln'])).stdout).not.toContain(':10053'));

    expect(await cluster.skiff('addon', 'enable', 'dns')).toMatchObject({ code: 0 });
    await eventually(async () => expect((await resolve()).code).toBe(0));
  });
});
