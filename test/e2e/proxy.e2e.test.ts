import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { services } from '../../src/kube/api/core/v1.gen.ts';
import { endpointslices } from '../../src/kube/api/discovery/v1.gen.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import type { Run } from '../../src/lib/process/run.ts';
import { kernelNames, macAddress } from '../../src/node/dataplane/names.ts';
import { supportsNumgenKeys } from '../../src/node/dataplane/nft.ts';
import { type RunningProxy, startProxy } from '../../src/node/proxy/proxy.ts';
import { whyNoTestNetwork } from '../support/hosts/requirements.ts';
import { TestNetwork } from '../support/hosts/test-network.ts';
import { setUpTestRouting } from '../support/pod-network.ts';
import { FakeCluster, makeService, makeSlice } from '../support/proxy-fixtures.ts';

const reason = whyNoTestNetwork();
const INGRESS_UID = 65_534;

/** Answers a connection with "NAME CLIENT-ADDRESS", over TCP and UDP. */
const server = (name: string) => `
  require('node:net').createServer((s) => s.on('error', () => {}).end('${name} ' + s.remoteAddress)).listen(8080, '0.0.0.0', () => {
    const udp = require('node:dgram').createSocket('udp4');
    udp.on('message', (m, from) => udp.send('${name} ' + from.address, from.port, from.address));
    udp.bind(8080, '0.0.0.0', () => console.log('up'));
  });`;

/** Connects `times` times, one after the other, and prints each answer or error code. */
const client = `
  const [host, port, times, localAddress] = process.argv.slice(1);
  const once = () => new Promise((resolve) => {
    let text = '';
    const s = require('node:net').connect({ host, port: Number(port), localAddress, timeout: 1000 });
    s.on('data', (d) => (text += d)).on('end', () => resolve(text)).on('error', (e) => resolve(e.code));
    s.on('timeout', () => { s.destroy(); resolve('timeout'); });
  });
  (async () => { for (let i = 0; i < Number(times); i++) console.log(await once()); })();`;

const udpClient = `
  const [host, port, source] = process.argv.slice(1);
  const s = require('node:dgram').createSocket('udp4');
  const done = (text) => { console.log(text); s.close(); };
  setTimeout(done, 2000, 'timeout').unref();
  s.on('message', (m) => done(m.toString())).on('error', (e) => done(e.code));
  s.bind(Number(source), () => s.connect(Number(port), host, () => s.send('hello')));`;

describe.skipIf(reason !== undefined)('nftables rules', () => {
  const network = new TestNetwork();
  const cluster = new FakeCluster(realClock);
  let node: Run;
  let pod1: Run;
  let outside: Run;
  let proxy: RunningProxy;

  const ask = async (from: Run, host: string, port: number, times = 1): Promise<string[]> =>
    (await from(process.execPath, ['-e', client, host, `${port}`, `${times}`])).trim().split('\n');
  const askUdp = async (from: Run, host: string, port: number, sourcePort = 0) =>
    (await from(process.execPath, ['-e', udpClient, host, `${port}`, `${sourcePort}`])).trim();
  const uplinkPackets = async () => {
    const listing = await node('nft', ['list', 'chain', 'ip', 'probe', 'out']);
    return Number(/packets (\d+)/.exec(listing)?.[1]);
  };
  const start = async () => {
    await setUpTestRouting(node, '192.0.2.10');
    const started = startProxy({
      canRewritePackets: true,
      ingressUid: INGRESS_UID,
      useEndpointMaps: await supportsNumgenKeys(node),
      readListeners: async () => new Map(),
      informers: cluster.informers,
      nodeName: 'node',
      nodeIPs: ['192.0.2.10', '127.0.0.1'],
      clusterCIDRs: ['10.244.0.0/16'],
      serviceCIDRs: ['10.96.0.0/12'],
      clock: realClock,
      log: silent,
      run: node,
    });
    return started;
  };
  /** Waits until the kernel's table contains a text, or no longer does. Rules sync within milliseconds. */
  const until = (text: string, there = true) =>
    expect
      .poll(async () => (await node('nft', ['list', 'table', 'ip', 'skiff'])).includes(text), {
        message: text,
        interval: 1,
      })
      .toBe(there);

  beforeAll(async () => {
    node = await network.namespace('node');
    outside = await network.namespace('outside');
    await network.cable('node', 'eth0', 'outside', 'eth0');
    await node('ip', ['addr', 'add', '192.0.2.10/24', 'dev', 'eth0']);
    await node('ip', ['route', 'add', 'default', 'via', '192.0.2.1']);
    await outside('ip', ['addr', 'add', '192.0.2.1/24', 'dev', 'eth0']);
    await outside('ip', ['route', 'add', '10.96.0.0/12', 'via', '192.0.2.10']);
    await node('sysctl', [
      '-qw',
      'net.ipv4.ip_forward=1',
      'net.ipv4.conf.all.rp_filter=1',
      'net.ipv4.icmp_ratelimit=0',
    ]);
    pod1 = await network.pod('node', 'pod1', '10.244.0.5', '10.244.0.1');
    await network.pod('node', 'pod2', '10.244.0.6', '10.244.0.1');
    for (const name of ['pod1', 'pod2']) await network.serve(name, server(name));
    await network.serve('outside', server('outside'));
    // Counts packets for Service or pod IPs that leave through the uplink, after all other hooks.
    await node(
      'nft',
      ['-f', '-'],
      `
      table ip probe {
        chain out {
          type filter hook postrouting priority 300;
          oifname eth0 ip daddr { 10.96.0.0/12, 10.244.0.0/16 } counter
        }
      }`,
    );
    const two = [
      { ip: '10.244.0.5', nodeName: 'node' },
      { ip: '10.244.0.6', nodeName: 'node' },
    ];
    cluster.put(
      services,
      makeService('web', {
        clusterIP: '10.96.0.10',
        type: 'NodePort',
        externalIPs: ['198.51.100.7'],
        ports: [
          { name: 'http', protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 30080 },
          { name: 'udp', protocol: 'UDP', port: 53, targetPort: 8080, nodePort: 30053 },
        ],
      }),
      makeService('sticky', { clusterIP: '10.96.0.11', sessionAffinity: 'ClientIP' }),
      makeService('self', { clusterIP: '10.96.0.12' }),
      makeService('empty', {
        clusterIP: '10.96.0.13',
        type: 'NodePort',
        ports: [{ protocol: 'TCP', port: 80, targetPort: 80, nodePort: 30081 }],
      }),
      makeService('away', { clusterIP: '10.96.0.14', internalTrafficPolicy: 'Local' }),
      makeService(
        'guarded',
        {
          clusterIP: '10.96.0.15',
          type: 'LoadBalancer',
          loadBalancerSourceRanges: ['203.0.113.0/24', '203.0.113.0/25'],
        },
        { status: { loadBalancer: { ingress: [{ ip: '198.51.100.8' }] } } },
      ),
    );
    cluster.put(
      endpointslices,
      makeSlice('web', two, {
        ports: [
          { name: 'http', protocol: 'TCP', port: 8080 },
          { name: 'udp', protocol: 'UDP', port: 8080 },
        ],
      }),
      makeSlice('sticky', two),
      makeSlice('self', [two[0] ?? { ip: '' }]),
      makeSlice('away', [{ ip: '10.244.9.9', nodeName: 'elsewhere' }]),
      makeSlice('guarded', two),
    );
  });

  afterAll(async () => {
    await proxy?.stop();
    cluster.informers.stop();
    await network.close();
  });

  test('before the first sync, no Service traffic leaves through the uplink', async () => {
    proxy = await start();
    expect(await ask(node, '10.96.0.10', 80)).toEqual(['timeout']);
    expect(await ask(pod1, '10.244.7.7', 80)).toEqual(['EHOSTUNREACH']);
    expect(await uplinkPackets()).toBe(0);
  });

  test('a cluster IP reaches every endpoint, from the node and from pods', async () => {
    cluster.informers.start();
    await proxy.synced;
    const fromNode = await ask(node, '10.96.0.10', 80, 24);
    expect(new Set(fromNode.map((line) => line.split(' ')[0]))).toEqual(new Set(['pod1', 'pod2']));
    const fromPod = await ask(pod1, '10.96.0.10', 80, 24);
    // The other pod sees the client's own address; the pod itself sees the node's.
    expect(new Set(fromPod)).toEqual(new Set(['pod1 10.244.0.1', 'pod2 10.244.0.5']));
  });

  test('UDP works like TCP', async () => {
    expect(await askUdp(pod1, '10.96.0.10', 53)).toMatch(/^pod[12] /);
    expect(await askUdp(outside, '192.0.2.10', 30053)).toMatch(/^pod[12] /);
  });

  test('a pod reaches itself through its service', async () => {
    expect(await ask(pod1, '10.96.0.12', 80)).toEqual(['pod1 10.244.0.1']);
  });

  test('node ports and external addresses answer outside, and on the node itself', async () => {
    expect((await ask(outside, '192.0.2.10', 30080))[0]).toMatch(/^pod[12] 10\.244\.0\.1$/);
    expect((await ask(node, '192.0.2.10', 30080))[0]).toMatch(/^pod[12] /);
    expect((await ask(pod1, '192.0.2.10', 30080))[0]).toMatch(/^pod[12] /);
    expect((await ask(node, '198.51.100.7', 80))[0]).toMatch(/^pod[12] /);
  });

  test('node ports answer on localhost without route_localnet', async () => {
    expect((await ask(node, '127.0.0.1', 30080))[0]).toMatch(/^pod[12] 10\.244\.0\.1$/);
    expect(await askUdp(node, '127.0.0.1', 30053)).toMatch(/^pod[12] /);
    expect(await node('sysctl', ['-a', '-r', 'route_localnet'])).not.toContain('= 1');
    expect(await ask(node, '127.0.0.1', 30081)).toEqual(['ECONNREFUSED']);
    // The source ranges of the load balancer on port 80 exclude the node.
    expect(await ask(node, '127.0.0.1', 80)).toEqual(['ECONNREFUSED']);
  });

  test('a localhost node port reaches endpoints on the host and on other machines', async () => {
    await network.serve('node', server('node'));
    const ports = [{ protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 30082 }] as const;
    cluster.put(services, makeService('hosts', { clusterIP: '10.96.0.16', type: 'NodePort', ports }));
    cluster.put(endpointslices, makeSlice('hosts', [{ ip: '192.0.2.10', nodeName: 'node' }, { ip: '192.0.2.1' }]));
    await until('127.0.0.1 . tcp . 30082');
    const names = (await ask(node, '127.0.0.1', 30082, 24)).map((line) => line.split(' ')[0]);
    expect(new Set(names)).toEqual(new Set(['node', 'outside']));
  });

  test.each(['192.0.2.10', '10.244.0.1', '127.0.0.2'])(
    'localhost ports answer a client bound to %s',
    async (source) => {
      const connect = (port: string, times: string) =>
        node(process.execPath, ['-e', client, '127.0.0.1', port, times, source]);
      expect(await connect('30080', '1')).toMatch(/^pod[12] 10\.244\.0\.1\n$/);
      const names = (await connect('30082', '24'))
        .trim()
        .split('\n')
        .map((line) => line.split(' ')[0]);
      expect(new Set(names)).toEqual(new Set(['node', 'outside']));
    },
  );

  test("a pod that routes 127.0.0.1 to the node reaches nothing on the node's loopback", async () => {
    const pod = await network.pod('node', 'pod3', '10.244.0.7', '10.244.0.1');
    await pod('sysctl', ['-qw', 'net.ipv4.conf.all.route_localnet=1']);
    await pod('ip', ['address', 'flush', 'lo']);
    expect(await ask(node, '127.0.0.1', 8080)).toEqual(['node 127.0.0.1']);
    const answers = await Promise.all([8080, 30080].map((port) => ask(pod, '127.0.0.1', port)));
    expect(answers.flat()).toEqual(['timeout', 'timeout']);
  });

  test('a LAN inside the Service range stays reachable', async () => {
    await node('ip', ['address', 'add', '10.100.0.10/24', 'dev', 'eth0']);
    await outside('ip', ['address', 'add', '10.100.0.1/24', 'dev', 'eth0']);
    await node('nft', ['insert rule ip probe out ip daddr 10.100.0.1 accept']);
    expect(await ask(node, '10.100.0.1', 8080)).toEqual(['outside 10.100.0.10']);
    expect(await ask(outside, '10.100.0.10', 8080)).toEqual(['node 10.100.0.1']);
  });

  test('host ports keep the client address and honour hostIP', async () => {
    const pod = { protocol: 'tcp', podIP: '10.244.0.5', podPort: 8080 } as const;
    proxy.setHostPorts([
      { ...pod, hostPort: 81 },
      { ...pod, hostPort: 82, hostIP: '127.0.0.1' },
      { ...pod, hostPort: 83, hostIP: '192.0.2.10' },
      { ...pod, hostPort: 8080, hostIP: '192.0.2.1' },
    ]);
    await until('host-port-tcp');
    expect(await ask(outside, '192.0.2.10', 81)).toEqual(['pod1 192.0.2.1']);
    expect(await ask(pod1, '192.0.2.10', 81)).toEqual(['pod1 10.244.0.1']);
    expect(await ask(node, '127.0.0.1', 81)).toEqual(['pod1 10.244.0.1']);
    expect(await ask(node, '127.0.0.1', 82)).toEqual(['pod1 10.244.0.1']);
    expect(await ask(outside, '192.0.2.10', 82)).toEqual(['ECONNREFUSED']);
    expect(await ask(node, '192.0.2.10', 83)).toEqual(['pod1 192.0.2.10']);
    expect(await ask(node, '127.0.0.1', 83)).toEqual(['ECONNREFUSED']);
    // A hostIP that is not the host's captures nothing.
    expect(await ask(node, '192.0.2.1', 8080)).toEqual(['outside 192.0.2.10']);
  });

  test('UDP flows with a fixed source port follow their endpoints', async () => {
    const flows = [
      [node, '10.96.0.17', 514],
      [node, '127.0.0.1', 30514],
      [outside, '192.0.2.10', 30514],
      [outside, '192.0.2.10', 514],
      [outside, '192.0.2.10', 515],
    ] as const;
    const answers = () =>
      Promise.all(
        flows.map(async ([from, host, port], i) => (await askUdp(from, host, port, 20_000 + i)).split(' ')[0]),
      );
    // These leave conntrack entries without a translation.
    expect(await answers()).toEqual(flows.map(() => 'ECONNREFUSED'));
    const ports = [{ protocol: 'UDP', port: 514, targetPort: 8080, nodePort: 30514 }] as const;
    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.10' }] } };
    cluster.put(services, makeService('log', { clusterIP: '10.96.0.17', type: 'LoadBalancer', ports }, { status }));
    for (const [name, ip] of Object.entries({ pod1: '10.244.0.5', pod2: '10.244.0.6' })) {
      cluster.put(endpointslices, makeSlice('log', [{ ip }], { ports: [{ name: '', protocol: 'UDP', port: 8080 }] }));
      proxy.setHostPorts([{ protocol: 'udp', hostPort: 515, podIP: ip, podPort: 8080 }]);
      await expect.poll(answers, { timeout: 20_000 }).toEqual(flows.map(() => name));
    }
  });

  test('a saved ruleset that contains the table can be loaded again', async () => {
    const other = await network.namespace('restored');
    await other('nft', ['-f', '-'], await node('nft', ['list', 'ruleset']));
    expect(await other('nft', ['list', 'tables'])).toContain('table ip skiff');
  });

  test('session affinity holds across a proxy restart', async () => {
    const answers = new Set(await ask(node, '10.96.0.11', 80, 12));
    expect(answers.size).toBe(1);
    await proxy.stop();
    proxy = await start();
    await proxy.synced;
    expect(new Set([...answers, ...(await ask(node, '10.96.0.11', 80, 12))]).size).toBe(1);
  });

  test('rejects connections to Services without endpoints, unknown ports and unallocated IPs', async () => {
    for (const from of [node, pod1]) {
      expect(await ask(from, '10.96.0.13', 80)).toEqual(['ECONNREFUSED']);
      expect(await ask(from, '10.96.0.10', 81)).toEqual(['ECONNREFUSED']);
      expect(await ask(from, '10.111.1.1', 443)).toEqual(['ECONNREFUSED']);
    }
    expect(await ask(outside, '192.0.2.10', 30081)).toEqual(['ECONNREFUSED']);
    expect(await askUdp(node, '10.96.0.10', 54)).toBe('ECONNREFUSED');
  });

  test('traffic policy Local drops packets without local endpoints', async () => {
    expect(await ask(pod1, '10.96.0.14', 80)).toEqual(['timeout']);
  });

  test('loadBalancerSourceRanges blocks other sources at the load balancer IP only', async () => {
    expect(await ask(pod1, '198.51.100.8', 80)).toEqual(['timeout']);
    expect((await ask(pod1, '10.96.0.15', 80))[0]).toMatch(/^pod[12] /);
  });

  test('packets between further nodes pass untouched with br_netfilter, and those for the first node do not', async () => {
    const { nodeBridge } = kernelNames();
    await node('sh', [
      '-ec',
      `ip link add ${nodeBridge} up address ${macAddress(nodeBridge)} type bridge nf_call_iptables 1
      ip address add 10.200.0.1/24 dev ${nodeBridge}`,
    ]);
    const join = async (name: string, script: string) => {
      const inside = await network.namespace(name);
      await network.cable('node', name, name, 'eth0');
      await node('ip', ['link', 'set', name, 'master', nodeBridge]);
      await inside('sh', ['-ec', script]);
      return inside;
    };
    // The first node would translate the first address, drop for the second's source ranges, and drop for lack of a local endpoint.
    const held = ['198.51.100.7', '198.51.100.8', '10.96.0.14'];
    await join('worker', `for ip in 10.200.0.2/24 ${held.join(' ')}; do ip address add $ip dev eth0; done`);
    await network.serve('worker', server('worker').replaceAll('8080', '80'));
    const client = await join(
      'client',
      `ip address add 10.200.0.3/24 dev eth0; ip route add default via 10.200.0.1
      for ip in ${held.join(' ')}; do ip route add $ip via 10.200.0.2; done`,
    );
    for (const address of held) expect(await ask(client, address, 80)).toEqual(['worker 10.200.0.3']);
    expect((await ask(client, '10.96.0.10', 80))[0]).toMatch(/^pod[12] /);
    expect(await ask(client, '10.96.0.13', 80)).toEqual(['ECONNREFUSED']);
  });

  test("outbound pod traffic is masqueraded to the node's IP", async () => {
    expect(await ask(pod1, '192.0.2.1', 8080)).toEqual(['outside 192.0.2.10']);
  });

  test("the ingress proxy keeps its address where a mesh gives the host's connections that of a probe", async () => {
    const rule = 'meta iif 0 ip daddr 10.244.0.6 snat to 10.244.0.99';
    await node(
      'nft',
      ['-f', '-'],
      `table ip mesh { chain probes { type nat hook postrouting priority 100; ${rule}; }; }`,
    );
    onTestFinished(async () => void (await node('nft', ['delete table ip mesh'])));
    expect(await ask(node, '10.244.0.6', 8080)).toEqual(['pod2 10.244.0.99']);
    const asProxy = `process.setuid(${INGRESS_UID}); ${client}`;
    for (const source of ['10.244.0.1', '192.0.2.10'])
      expect(await node(process.execPath, ['-e', asProxy, '10.244.0.6', '8080', '1', source])).toBe(`pod2 ${source}\n`);
  });

  test('rules follow endpoints', async () => {
    cluster.put(endpointslices, makeSlice('self', [{ ip: '10.244.0.6', nodeName: 'node' }]));
    await until('chain service-', true);
    await until('dnat to 10.244.0.5:8080', true); // of the service with affinity, which is unchanged
    for (let i = 0; i < 100; i++) {
      if ((await ask(node, '10.96.0.12', 80))[0]?.startsWith('pod2')) break;
    }
    expect((await ask(node, '10.96.0.12', 80))[0]).toMatch(/^pod2 /);
    cluster.remove(services, 'default', 'sticky');
    await until('affinity-', false);
    expect(await ask(node, '10.96.0.11', 80)).toEqual(['ECONNREFUSED']);
  });

  test('an incompatible existing table is replaced', async () => {
    await proxy.stop();
    await node('nft', ['delete', 'table', 'ip', 'skiff']);
    await node('nft', ['-f', '-'], 'table ip skiff { chain services { type filter hook input priority 5; }; }');
    proxy = await start();
    await proxy.synced;
    expect((await ask(node, '10.96.0.10', 80))[0]).toMatch(/^pod[12] /);
  });

  test('no packet for a Service or pod IP has left through the uplink', async () => {
    expect(await uplinkPackets()).toBe(0);
  });
});
