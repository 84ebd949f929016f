import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { services } from '../../src/kube/api/core/v1.gen.ts';
import { endpointslices } from '../../src/kube/api/discovery/v1.gen.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import type { Run } from '../../src/lib/process/run.ts';
import { PodNetwork } from '../../src/node/network/pod-network.ts';
import { tearDownNetwork } from '../../src/node/network/teardown.ts';
import { type RunningProxy, startProxy } from '../../src/node/proxy/proxy.ts';
import { whyNoTestNetwork } from '../support/hosts/requirements.ts';
import { TestNetwork } from '../support/hosts/test-network.ts';
import { checked } from '../support/needs.ts';
import { FakeCluster, makeService, makeSlice } from '../support/proxy-fixtures.ts';

const PLUGINS = '/usr/lib/cni';
const reason =
  whyNoTestNetwork() ??
  checked('CNI plugins', existsSync(join(PLUGINS, 'ptp')) ? undefined : `no CNI plugins in ${PLUGINS}`);

/** Runs the cluster's DNS server inside a network namespace, where the test process cannot listen. */
const nameServer = (source: string) => `
  (async () => {
    const load = (path) => import('${source}/' + path);
    const [{ startDns }, { FakeCluster, makeService }, { realClock }, { silent }, { services }] = await Promise.all(
      ['addons/dns/dns.ts', '../test/support/proxy-fixtures.ts', 'lib/async/clock.ts', 'lib/log.ts', 'kube/api/core/v1.gen.ts'].map(load));
    const cluster = new FakeCluster(realClock);
    cluster.put(services, makeService('web', { clusterIP: '10.96.0.50' }));
    const starting = startDns({ informers: cluster.informers, clusterDomain: 'cluster.local', upstreams: [],
      bind: [{ address: '10.244.3.1', port: 53 }], clock: realClock, log: silent });
    cluster.informers.start();
    await starting;
    console.log('up');
  })();`;

const lookUp = `
  const { Resolver } = require('node:dns').promises;
  const resolver = new Resolver({ timeout: 2000, tries: 1 });
  resolver.setServers(['10.96.0.10']);
  resolver.resolve4('web.default.svc.cluster.local').then(console.log, (e) => console.log(e.code));`;

const fetchLine = `
  const [host, port] = process.argv.slice(1);
  const s = require('node:net').connect({ host, port: Number(port), timeout: 2000 });
  s.on('data', (d) => process.stdout.write(d)).on('error', (e) => console.log(e.code));
  s.on('timeout', () => { console.log('timeout'); s.destroy(); });`;

const sayWho = (name: string) =>
  `require('node:net').createServer((s) => s.end('${name} ' + s.remoteAddress)).listen(8080, '0.0.0.0', () => console.log('up'));`;

describe.skipIf(reason !== undefined)('pods connected by CNI plugins', () => {
  const network = new TestNetwork();
  const cluster = new FakeCluster(realClock);
  let folder: string;
  let node: Run;
  const pods: Record<string, Run> = {};
  let proxy: RunningProxy;
  let podNetwork: PodNetwork;
  const ranges = { clusterCIDRs: ['10.244.0.0/16'], serviceCIDRs: ['10.96.0.0/12'] };
  const wanted = { nodeIPs: ['192.0.2.10'], serviceCIDRs: ['10.96.0.0/12'] };
  const host = () => ({ run: node, vxlan: { port: 4789, vni: 1 }, sysctlRoot: join(folder, 'sys') });
  const pathsOf = (clusterId = '') => ({
    clusterId,
    cniConfDir: join(folder, `net.d${clusterId}`),
    cniStateDir: join(folder, `state${clusterId}`),
  });
  const forwarding = () => readFile(join(folder, 'sys/net/ipv4/ip_forward'), 'utf8');

  const plugin = async (command: 'ADD' | 'DEL', pod: string) => {
    const list = JSON.parse(await readFile(join(folder, 'net.d/10-skiff.conflist'), 'utf8'));
    const config = { cniVersion: list.cniVersion, name: list.name, ...list.plugins[0] };
    const env = {
      CNI_COMMAND: command,
      CNI_CONTAINERID: pod,
      CNI_NETNS: network.path(pod),
      CNI_IFNAME: 'eth0',
      CNI_PATH: PLUGINS,
    };
    const args = [...Object.entries(env).map(([name, value]) => `${name}=${value}`), join(PLUGINS, config.type)];
    return await node('env', args, JSON.stringify(config));
  };
  const say = async (from: Run | undefined, program: string, ...args: string[]) =>
    (await from?.(process.execPath, ['-e', program, ...args]))?.trim();

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'skiff-network-'));
    await mkdir(join(folder, 'sys/net/ipv4'), { recursive: true });
    await writeFile(join(folder, 'sys/net/ipv4/ip_forward'), '0'); // the machine's own must not be touched
    node = await network.namespace('node');
    await network.namespace('lan');
    await network.cable('node', 'eth0', 'lan', 'eth0');
    await node('ip', ['link', 'set', 'eth0', 'mtu', '1400']);
    await node('ip', ['addr', 'add', '192.0.2.10/24', 'dev', 'eth0']);
    await node('ip', ['route', 'add', 'default', 'via', '192.0.2.1']);
    await node('sysctl', ['-qw', 'net.ipv4.ip_forward=1', 'net.ipv4.conf.all.rp_filter=1']);
    cluster.put(
      services,
      makeService('web', { clusterIP: '10.96.0.50' }),
      makeService('kube-dns', {
        clusterIP: '10.96.0.10',
        ports: [
          { name: 'dns', protocol: 'UDP', port: 53, targetPort: 53 },
          { name: 'dns-tcp', protocol: 'TCP', port: 53, targetPort: 53 },
        ],
      }),
    );
    cluster.put(
      endpointslices,
      makeSlice('web', [
        { ip: '10.244.3.2', nodeName: 'node' },
        { ip: '10.244.3.3', nodeName: 'node' },
      ]),
      makeSlice('kube-dns', [{ ip: '10.244.3.1', nodeName: 'node' }], {
        ports: [
          { name: 'dns', protocol: 'UDP', port: 53 },
          { name: 'dns-tcp', protocol: 'TCP', port: 53 },
        ],
      }),
    );
    proxy = startProxy({
      informers: cluster.informers,
      nodeName: 'node',
      nodeIPs: ['192.0.2.10'],
      clusterCIDRs: ['10.244.0.0/16'],
      serviceCIDRs: ['10.96.0.0/12'],
      clock: realClock,
      log: silent,
      run: node,
    });
    cluster.informers.start();
    await proxy.synced;
    podNetwork = new PodNetwork({ paths: pathsOf(), ...ranges, ...host() });
    await podNetwork.claim(() => wanted.nodeIPs);
    podNetwork.setPodCIDRs(['10.244.3.0/24']);
    await podNetwork.sync(wanted);
    await podNetwork.syncCniConfig();
    for (const name of ['pod1', 'pod2']) {
      pods[name] = await network.namespace(name);
      await plugin('ADD', name);
      await network.serve(name, sayWho(name));
    }
    await network.serve('node', nameServer(new URL('../../src', import.meta.url).href));
  });

  afterAll(async () => {
    await proxy?.stop();
    cluster.informers.stop();
    await network.close();
    await rm(folder, { recursive: true, force: true });
  });

  test("pods get IPs from the pod CIDR and the uplink's MTU", async () => {
    const link = (await pods.pod1?.('ip', ['-o', 'addr', 'show', 'eth0'])) ?? '';
    expect(link).toContain('10.244.3.2/24');
    expect(await pods.pod1?.('ip', ['link', 'show', 'eth0'])).toContain('mtu 1400');
  });

  test('pods reach each other without NAT, and the node reaches them', async () => {
    expect(await say(pods.pod1, fetchLine, '10.244.3.3', '8080')).toBe('pod2 10.244.3.2');
    expect(await say(node, fetchLine, '10.244.3.3', '8080')).toBe('pod2 10.244.3.1');
  });

  test('Service traffic on one node keeps its source IP, except for hairpin traffic', async () => {
    const seen = new Set<string | undefined>();
    for (let i = 0; i < 12; i++) seen.add(await say(pods.pod1, fetchLine, '10.96.0.50', '80'));
    expect(seen).toEqual(new Set(['pod2 10.244.3.2', 'pod1 10.244.3.1']));
  });

  test('names resolve through the DNS service, from pods and from the node', async () => {
    expect(await say(pods.pod2, lookUp)).toBe("[ '10.96.0.50' ]");
    expect(await say(node, lookUp)).toBe("[ '10.96.0.50' ]");
  });

  test("sysctls of a pod's link are corrected", async () => {
    const link = /veth\w+/.exec(await node('ip', ['route', 'show', '10.244.3.2']))?.[0];
    const file = (name = '') => join(folder, `sys/net/ipv4/conf/${link}`, name);
    await mkdir(file(), { recursive: true });
    await writeFile(file('forwarding'), '0');
    await writeFile(file('route_localnet'), '1');
    await podNetwork.sync(wanted);
    await podNetwork.setPodLinkSysctl('route_localnet', '0');
    expect(await readFile(file('forwarding'), 'utf8')).toBe('1');
    expect(await readFile(file('route_localnet'), 'utf8')).toBe('0');
  });

  test('the CNI configuration is one private file', async () => {
    expect(await readdir(join(folder, 'net.d'))).toEqual(['10-skiff.conflist']);
    expect((await stat(join(folder, 'net.d/10-skiff.conflist'))).mode & 0o777).toBe(0o600);
  });

  test('a second cluster with the same range is refused, and its teardown changes nothing', async () => {
    const state = () => node('sh', ['-c', 'ip -o -4 address; ip route; nft list tables']);
    const before = await state();
    const second = new PodNetwork({ paths: pathsOf('b'), ...ranges, ...host() });
    await expect(second.claim(() => wanted.nodeIPs)).rejects.toThrow('by another Skiff cluster (skiff0)');
    await tearDownNetwork(pathsOf('b'), host());
    expect(await state()).toBe(before);
    expect(await forwarding()).toBe('1');
  });

  test('deleting a pod keeps the gateway for the others', async () => {
    await plugin('DEL', 'pod1');
    expect(await say(pods.pod2, lookUp)).toBe("[ '10.96.0.50' ]");
    expect(await say(node, fetchLine, '10.244.3.2', '8080')).toBe('EHOSTUNREACH');
  });

  const startSecond = () =>
    new PodNetwork({
      paths: pathsOf('b'),
      clusterCIDRs: ['10.245.0.0/16'],
      serviceCIDRs: ['10.200.0.0/16'],
      ...host(),
    }).claim(() => wanted.nodeIPs);

  test('teardown leaves nothing, and the last cluster restores ip_forward', async () => {
    await proxy.stop();
    await startSecond();
    await tearDownNetwork(pathsOf(), host());
    expect(await forwarding()).toBe('1');
    expect(await node('ip', ['route'])).toContain('unreachable 10.245.0.0/16');
    await tearDownNetwork(pathsOf('b'), host());
    expect(await forwarding()).toBe('0');
    expect(await node('nft', ['list', 'tables'])).toBe('');
    expect(await node('ip', ['-o', 'link'])).not.toMatch(/veth|skiff/);
    expect(await node('ip', ['route'])).not.toMatch(/10\.(96|244)|unreachable/);
    expect(await readdir(folder)).toEqual(['sys']);
  });

  test('ip_forward is restored unless Docker has started meanwhile', async () => {
    await startSecond();
    await tearDownNetwork(pathsOf('b'), host());
    expect(await forwarding()).toBe('0');
    await startSecond();
    await node('ip', ['link', 'add', 'docker0', 'type', 'bridge']);
    await tearDownNetwork(pathsOf('b'), host());
    expect(await forwarding()).toBe('1');
  });
});
