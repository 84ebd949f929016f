import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fakeEngine } from '../../../test/support/fake-engine.ts';
import { serveCluster } from '../../../test/support/served-cluster.ts';
import type { EngineName } from '../data-dir/driver-record.ts';
import { writeDriverRecord } from '../data-dir/driver-record.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { findContainer } from './container.ts';
import { execInNode } from './exec.ts';
import { loginItem } from './login-item.ts';
import { prepareProxy, proxyForNode } from './proxy.ts';
import { preview, withContainer } from './up.ts';
import { volumeTarget } from './volume-target.ts';

async function setUp(driver?: EngineName) {
  const engine = fakeEngine(driver);
  const node = clusterPaths(join(engine.host.dir, 'node'));
  await serveCluster(node);
  engine.answers.push([/kubeconfig$/, readFileSync(node.adminKubeconfig)]);
  return { ...engine, hasLoginItem: () => existsSync(loginItem(engine.cluster().record.id).file) };
}

test('up sets up kubectl and the forwarder only after the node is up, and changes no running container', async () => {
  const { up, answers, container, paths, hasLoginItem, cluster } = await setUp();
  answers.push([/skiff-node up/, new Error('failed')]);
  expect([await up(), existsSync(paths.adminKubeconfig)]).toEqual([
    expect.stringMatching(/skiff-node up\nExit 1$/),
    false,
  ]);
  answers.pop();
  container().status = 'paused';
  writeDriverRecord(paths.dataDir, { ...cluster().record, adoptsPaths: true });
  expect((await up()).split('\n\n')[0]).toMatchInlineSnapshot(`
    "> unpause c1
    > exec NAME sh -ec SCRIPT /var/lib/skiff/node-files.tar
    > exec NAME skiff-node up
    > exec NAME skiff-node skiff driver adopt
    API server: https://127.0.0.1:6443, context "NAME" in /.kube/config.
    > forward
    Ingress: http://localhost and https://localhost.
    No directory is shared with the nodes (see --mount)."
  `);
  expect([hasLoginItem(), cluster().record.adoptsPaths]).toEqual([true, undefined]);
  expect(await up({ image: 'two' })).toMatch(/^Error: The cluster runs with another --image/);
  writeDriverRecord(paths.dataDir, { ...cluster().record, image: 'two' });
  expect(await up({ image: 'two' })).toContain('Warning: another build of Skiff is running');
  answers[0] = [/kubeconfig$/, readFileSync(paths.adminKubeconfig, 'utf8').replace('127.0.0.1', '127.0.0.2')];
  expect(await up({ image: 'two' })).toContain('Error: The cluster is running, but 127.0.0.1:6443 does not reach it');
});

test("a kind cluster on Podman gets its workers' containers, and no login item", async () => {
  const { up, answers, hasLoginItem } = await setUp('podman');
  answers.push(
    [/kind-node workers/, 'k-worker 7 /a\nk-control-plane2 8 /b\n'],
    [/^run .*role=control-plane/, new Error('taken')],
    [/worker-of=\w+$/, 'w1'],
  );
  expect((await up({ network: 'kind:k-control-plane' })).split('\n\n')[0]).toMatchInlineSnapshot(`
    "> volume create NAME
    > volume create NAME_containerd
    > volume create NAME_cas
    > create --name=k-control-plane one-id
    > start k-control-plane
    > exec k-control-plane skiff-node up
    API server: https://127.0.0.1:6443, context "NAME" in /.kube/config.
    > rm --force w1
    > exec c1 kind-node workers
    > run --name=k-worker one-id sleep infinity
    > run --name=k-control-plane2 one-id sleep infinity
    Warning: "podman exec" cannot enter a worker: "podman run" failed: taken
    > forward"
  `);
  expect(hasLoginItem()).toBe(false);
});

test('a command that needs the container leaves it as it was', async () => {
  const { host, start, request, container, told, cluster, progress } = fakeEngine();
  await start();
  const work = () => told(withContainer(request(), async () => host.log.add('> work')));
  expect([await work(), await volumeTarget(cluster(), progress)]).toEqual(['> work', { container: 'c1' }]);
  expect(await told(preview(request(), () => ['x']))).toBe('> exec c1 skiff-node skiff up x');
  container().status = 'exited';
  expect(await work()).toMatch(/> start NAME\n> work\n> stop NAME$/);
  expect(await told(preview(request(), () => []))).toBe('Error: The cluster is stopped. Start it: skiff up');
  expect(await told(execInNode(cluster(), await volumeTarget(cluster(), progress), ['x']))).toBe('> run one-id x');
});

test('a proxy on loopback is kept from a node image that cannot reach it', async () => {
  const { start, cluster, progress, answers } = fakeEngine();
  await start();
  answers.push([/Config.Env/, 'HTTP_PROXY=http://proxy.invalid:1\nHTTPS_PROXY=http://old.invalid:1']);
  const store = await prepareProxy(
    cluster(),
    await findContainer(cluster()),
    { HTTPS_PROXY: 'http://127.0.0.1:2' },
    progress,
  );
  store();
  expect(await proxyForNode(cluster(), progress)).toMatchObject({
    http_proxy: 'http://proxy.invalid:1',
    HTTPS_PROXY: 'http://127.0.0.1:2',
  });
  answers.push([/loopback/, new Error('usage')]);
  expect(await proxyForNode(cluster(), progress)).toMatchObject({
    http_proxy: 'http://proxy.invalid:1',
    HTTPS_PROXY: '',
  });
});
