import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/proxy-fixtures.ts';
import { type Node, nodes } from '../../kube/api/core/v1.gen.ts';
import { FakeClock, settle } from '../../lib/async/clock.ts';
import { watchClusterView } from './cluster-view.ts';
import { cniConfigList } from './cni.ts';
import { Sysctls } from './sysctl.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'skiff-network-'));
});
afterEach(async () => {
  await rm(folder, { recursive: true, force: true });
});

function makeNode(name: string, podCIDR: string | undefined, address: string): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid: name, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z', namespace: '' },
    spec: podCIDR === undefined ? {} : { podCIDR, podCIDRs: [podCIDR] },
    status: {
      addresses: [
        { type: 'Hostname', address: name },
        { type: 'InternalIP', address },
      ],
    },
  } as unknown as Node; // the other status fields are irrelevant here
}

describe('CNI configuration', () => {
  test("has both IP families and the cluster's IPAM directory", () => {
    const options = { name: 'skiff', podCIDRs: ['10.244.1.0/24', 'fd00:244:1::/64'], mtu: 1400, leasesDir: '/l' };
    expect(cniConfigList(options)).toMatchObject({
      cniVersion: '0.4.0',
      name: 'skiff',
      plugins: [
        {
          type: 'ptp',
          mtu: 1400,
          ipMasq: false,
          ipam: {
            type: 'host-local',
            dataDir: '/l',
            ranges: [[{ subnet: '10.244.1.0/24' }], [{ subnet: 'fd00:244:1::/64' }]],
            routes: [{ dst: '0.0.0.0/0' }, { dst: '::/0' }],
          },
        },
      ],
    });
  });

  test('omits an unknown MTU', () => {
    expect(
      JSON.stringify(cniConfigList({ name: 'n', podCIDRs: ['10.0.0.0/24'], mtu: 0, leasesDir: '/l' })),
    ).not.toContain('mtu');
  });
});

describe('Sysctls', () => {
  const value = () => readFile(join(folder, 'net/a'), 'utf8');
  beforeEach(async () => {
    await mkdir(join(folder, 'net'));
    await writeFile(join(folder, 'net/a'), '0\n');
  });

  test('restores the original values, even after a crash', async () => {
    await new Sysctls(join(folder, 'state'), folder).set({ 'net/a': '1' });
    await new Sysctls(join(folder, 'state'), folder).set({ 'net/a': '2' });
    expect(await value()).toBe('2');
    await new Sysctls(join(folder, 'state'), folder).restore();
    expect(await value()).toBe('0');
  });

  test('leaves no file when nothing had to change', async () => {
    await new Sysctls(join(folder, 'state'), folder).set({ 'net/a': '0' });
    await expect(readdir(join(folder, 'state'))).rejects.toThrow('ENOENT');
  });

  test('ignores saved names outside net/', async () => {
    await mkdir(join(folder, 'state'));
    await writeFile(join(folder, 'outside'), 'x');
    await writeFile(join(folder, 'state/sysctls.json'), JSON.stringify({ 'net/../outside': '7', 'net/a': '5' }));
    await new Sysctls(join(folder, 'state'), folder).restore();
    expect(await value()).toBe('5');
    expect(await readFile(join(folder, 'outside'), 'utf8')).toBe('x');
  });
});

describe('routes to other nodes', () => {
  test("react to address changes, deletions and this node's zone, but not to heartbeats or simulated nodes", async () => {
    const clock = new FakeClock();
    const cluster = new FakeCluster(clock);
    const labelled = (node: Node, labels: Record<string, string>) => ({
      ...node,
      metadata: { ...node.metadata, labels },
    });
    const here = makeNode('here', '10.244.0.0/24', '192.0.2.1');
    cluster.put(nodes, here, makeNode('b', '10.244.1.0/24', '192.0.2.2'), makeNode('c', '10.244.2.0/24', '192.0.2.3'));
    let changes = 0;
    const view = watchClusterView(cluster.informers, 'here', () => changes++);
    expect(view.current()).toBeUndefined();
    cluster.informers.start();
    await settle();
    changes = 0;
    cluster.put(nodes, here, makeNode('b', '10.244.1.0/24', '192.0.2.2'));
    cluster.put(nodes, labelled(makeNode('s', '10.244.9.0/24', '192.0.2.9'), { 'skiff.dev/simulated': 'true' }));
    await settle();
    expect(changes).toBe(0);
    cluster.put(
      nodes,
      makeNode('b', '10.244.1.0/24', '192.0.2.22'),
      labelled(here, { 'topology.kubernetes.io/zone': 'z' }),
    );
    cluster.remove(nodes, '', 'c');
    await settle();
    expect(changes).toBe(3);
    const peers = [{ podCIDRs: ['10.244.1.0/24'], addresses: ['192.0.2.22'] }];
    expect(view.current()).toEqual({
      readyPeers: [],
      peerExternalIPs: [],
      isExcludedFromBalancers: false,
      podCIDRs: ['10.244.0.0/24'],
      zone: 'z',
      serviceCIDRs: [],
      peers,
    });
    view.stop();
    cluster.informers.stop();
    expect(clock.pending).toBe(0);
  });
});
