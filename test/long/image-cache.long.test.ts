// The image cache that a machine's clusters share, judged by the access logs of real registries.
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { cachedDebianPackages } from '../support/hosts/programs/containerd-packages.ts';
import { password, passwordHash, username } from '../support/hosts/programs/registry.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

const [OPEN, PRIVATE] = ['127.0.0.1:5000', '192.168.77.2:5001'];
const CACHE = '/var/lib/skiff.image-cache';
const programsOf = (suite: string) => join(cachedDebianPackages(`containerd-${suite}`, ['containerd'], suite), 'bin');

describe.skipIf(process.getuid?.() !== 0).each([
  ['1.6', undefined],
  ['1.7', 'trixie'],
  ['2', 'forky'],
])('the image cache with containerd %s (needs root)', (version, suite) => {
  let host: PrivateHost;
  let pods = 0;
  const kubectl = (cluster: string) => `kubectl --kubeconfig /var/lib/skiff-${cluster}/admin.kubeconfig`;
  // With --insecure-registry, a refused pull would report only its attempt with TLS.
  const up = (cluster: string, flags = '') =>
    host.sh(
      `skiff up --name ${cluster} --disable ingress --registry-mirror http://${OPEN} --registry-mirror ${PRIVATE}=http://${PRIVATE} ${flags}`,
    );

  async function push(registry: string, name: string, marker: string): Promise<string> {
    // The marker is also in the layer, through /etc/group.
    const archive = await busyboxImage(undefined, marker, `${marker}:x:7:\n`);
    const image = `${registry}/${name}`;
    await eventually(() =>
      host.sh(
        `skopeo copy -q --dest-tls-verify=false --dest-creds=${username}:${password} oci-archive:${archive} docker://${image}`,
      ),
    ).finally(() => rmSync(dirname(archive), { recursive: true }));
    return image;
  }

  /** How often the registry has sent a layer of the repository. Configurations are smaller. */
  const downloads = async (registry: string, repository: string) =>
    Number(await host.sh(`grep -cE '"GET /v2/${repository}/blobs/[^"]*" 20. [0-9]{6,} ' ${registry}.log || true`));

  /** Returns the image's marker, or why the pod does not start. */
  async function run(cluster: string, image: string, spec: object = {}): Promise<string> {
    const name = `pod-${++pods}`;
    const containers = [
      {
        name: 'main',
        image,
        imagePullPolicy: 'Always',
        command: ['sh', '-c', 'tail -1 /etc/group | cut -d: -f1 >/dev/termination-log'],
      },
    ];
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { containers, restartPolicy: 'Never', ...spec },
    };
    await eventually(() => host.sh(`${kubectl(cluster)} create -f -`, JSON.stringify(pod)));
    const state = '.status.containerStatuses[0].state';
    const outcome = await eventually(async () => {
      const text = await host.sh(
        `${kubectl(cluster)} get pod ${name} -o jsonpath='{${state}.terminated.message}{${state}.waiting.message}'`,
      );
      expect(text).not.toBe('');
      return text;
    });
    await host.sh(`${kubectl(cluster)} delete pod ${name}`);
    return outcome;
  }

  beforeAll(async () => {
    host = await PrivateHost.create();
    if (suite) await host.sh(`ln -s ${programsOf(suite)}/* bin/`);
    await host.sh('cat >htpasswd', `${username}:${passwordHash}\n`);
    for (const registry of [OPEN, PRIVATE]) {
      const config = {
        version: '0.1',
        storage: { filesystem: { rootdirectory: join(host.dir, registry) } },
        http: { addr: registry },
        ...(registry === PRIVATE && { auth: { htpasswd: { realm: 'test', path: join(host.dir, 'htpasswd') } } }),
      };
      await host.sh(
        `cat >${registry}.yml; setsid docker-registry serve ${registry}.yml >${registry}.log 2>/dev/null </dev/null &`,
        JSON.stringify(config),
      );
    }
    await up('a', '--nodes 2 --node-name one');
    await up('b');
    expect(await host.sh(`${kubectl('b')} get nodes -o wide`)).toContain(`containerd://${version}.`);
  });
  afterAll(() => host?.remove(), 120_000);

  test('three nodes of two clusters download a layer once, through a mirror', async () => {
    await push(OPEN, 'library/app:1', 'first');
    const everywhere = [
      run('a', 'app:1', { nodeName: 'one' }),
      run('a', 'app:1', { nodeName: 'one-2' }),
      run('b', 'app:1'),
    ];
    expect(await Promise.all(everywhere)).toEqual(['first', 'first', 'first']);
    expect(await downloads(OPEN, 'library/app')).toBe(1);
    expect(await host.sh('skiff image cache')).toMatch(/^docker.io\/library\/app:1 +[\d.]+MB +no /m);
  });

  test('the cache outlives a reset', async () => {
    await host.sh('skiff reset --name b --yes');
    await up('b');
    expect(await run('b', 'app:1')).toBe('first');
    expect(await downloads(OPEN, 'library/app')).toBe(1);
  });

  test('a moved tag gives the new image', async () => {
    await run('a', await push(OPEN, 'moved:1', 'before'));
    expect(await run('b', await push(OPEN, 'moved:1', 'after'))).toBe('after');
  });

  test('a private image reaches only pods with its Secret', async () => {
    const image = await push(PRIVATE, 'secret:1', 'private');
    const login = (cluster: string, name: string, word: string) =>
      host.sh(
        `${kubectl(cluster)} create secret docker-registry ${name} --docker-server=${PRIVATE} --docker-username=${username} --docker-password=${word}`,
      );
    await Promise.all([login('a', 'right', password), login('b', 'right', password), login('b', 'wrong', 'guess')]);
    const withSecret = (name: string) => ({ imagePullSecrets: [{ name }] });
    const refused = /401 Unauthorized|authorization failed/;
    expect(await run('a', image, { ...withSecret('right'), nodeName: 'one' })).toBe('private');
    const containers = [{ name: 'main', image, imagePullPolicy: 'IfNotPresent' }];
    for (const nodeName of ['one', 'one-2']) expect(await run('a', image, { containers, nodeName })).toMatch(refused);
    expect(await run('b', image, { containers })).toMatch(refused);
    expect(await run('b', image, withSecret('wrong'))).toMatch(refused);
    expect(await host.sh(`grep -rl MARKER=private ${CACHE} /var/lib/skiff-b/containerd/root/*content* || true`)).toBe(
      '',
    );
    expect(await run('b', image, withSecret('right'))).toBe('private');
    expect(await downloads(PRIVATE, 'secret')).toBe(1);
  });

  test('a damaged layer is downloaded again, and replaced', async () => {
    const image = await push(OPEN, 'damaged:1', 'intact');
    await host.sh('skiff image cache --prune');
    await run('b', image);
    await host.sh(`for file in ${CACHE}/blobs/*; do printf damage | dd of=$file seek=100 bs=1 conv=notrunc; done`);
    for (const nodeName of ['one', 'one-2']) expect(await run('a', image, { nodeName })).toBe('intact');
    expect(await downloads(OPEN, 'damaged')).toBe(2);
  });

  test('pulls succeed while the cache is full or read-only', async () => {
    for (const [name, options] of Object.entries({ full: 'size=64k', locked: 'ro' })) {
      await host.sh(`mount -t tmpfs -o ${options} tmpfs ${CACHE}`);
      expect(await run('b', await push(OPEN, `${name}:1`, name)).finally(() => host.sh(`umount -l ${CACHE}`))).toBe(
        name,
      );
    }
  });

  test('--limit 0 empties the cache and turns it off for running clusters', async () => {
    expect(await host.sh('skiff image cache --limit 0')).toContain('is off');
    const image = await push(OPEN, 'off:1', 'off');
    for (const cluster of ['a', 'b']) await run(cluster, image);
    expect([await downloads(OPEN, 'off'), await host.sh(`ls ${CACHE}/blobs`)]).toEqual([2, '']);
  });
});
