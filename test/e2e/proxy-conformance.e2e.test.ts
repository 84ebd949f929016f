/** Kubernetes' conformance tests for Service routing, under their names, against real nftables rules. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ServicePort, type ServiceSpec, services } from '../../src/kube/api/core/v1.gen.ts';
import { endpointslices } from '../../src/kube/api/discovery/v1.gen.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import type { Run } from '../../src/lib/process/run.ts';
import { type RunningProxy, startProxy } from '../../src/node/proxy/proxy.ts';
import { whyNoTestNetwork } from '../support/hosts/requirements.ts';
import { TestNetwork } from '../support/hosts/test-network.ts';
import { setUpTestRouting } from '../support/pod-network.ts';
import { FakeCluster, makeService, makeSlice } from '../support/proxy-fixtures.ts';

const reason = whyNoTestNetwork();

/** Answers on ports 8080 and 8081 with "NAME PORT", over TCP and UDP. */
const server = (name: string) => `
  let open = 4;
  const up = () => --open === 0 && console.log('up');
  for (const port of [8080, 8081]) {
    require('node:net').createServer((s) => s.on('error', () => {}).end('${name} ' + port)).listen(port, '0.0.0.0', up);
    const udp = require('node:dgram').createSocket('udp4');
    udp.on('message', (m, from) => udp.send('${name} ' + port, from.port, from.address));
    udp.bind(port, '0.0.0.0', up);
  }`;
/** Sends `times` sequential requests and prints the distinct responses in order. */
const client = `
  const [protocol, host, port, times] = process.argv.slice(1);
  const tcp = () => new Promise((resolve) => {
    let text = '';
    const s = require('node:net').connect({ host, port: Number(port), timeout: 2000 });
    s.on('data', (d) => (text += d)).on('end', () => resolve(text)).on('error', () => resolve('refused'));
    s.on('timeout', () => { s.destroy(); resolve('timeout'); });
  });
  const udp = () => new Promise((resolve) => {
    const s = require('node:dgram').createSocket('udp4');
    const done = (text) => { resolve(text); s.close(); };
    s.on('message', (m) => done(m.toString())).on('error', () => done('refused'));
    s.connect(Number(port), host, () => s.send('hello'));
  });
  (async () => {
    const answers = new Set();
    for (let i = 0; i < Number(times); i++) answers.add(await (protocol === 'TCP' ? tcp() : udp()));
    console.log([...answers].sort().join());
  })();`;

const CLUSTER_IP = '10.96.0.10';
const NODE_IP = '192.0.2.10';
const NODE_PORT = 30080;
const port = (rest: Partial<ServicePort> = {}): ServicePort => ({
  protocol: 'TCP',
  port: 80,
  targetPort: 8080,
  ...rest,
});

describe.skipIf(reason !== undefined)('conformance', () => {
  const network = new TestNetwork();
  const cluster = new FakeCluster(realClock);
  const pods = [
    { name: 'pod1', ip: '10.244.0.5' },
    { name: 'pod2', ip: '10.244.0.6' },
    { name: 'pod3', ip: '10.244.0.7' },
    { name: 'client', ip: '10.244.0.8' },
  ];
  let node: Run;
  let from: Run;
  let proxy: RunningProxy;

  const ask = async (host: string, number: number, { times = 1, protocol = 'TCP' } = {}) =>
    (await from(process.execPath, ['-e', client, protocol, host, `${number}`, `${times}`])).trim();
  const answers = (host: string, number: number, wanted: string, options?: { times?: number; protocol?: string }) =>
    expect.poll(() => ask(host, number, options)).toBe(wanted);
  const serve = (spec: Partial<ServiceSpec>) =>
    cluster.put(services, makeService('web', { clusterIP: CLUSTER_IP, ports: [port()], ...spec }));
  const all = 'pod1 8080,pod2 8080,pod3 8080';

  beforeAll(async () => {
    node = await network.namespace('node');
    // An interface to hold the node's IP.
    await node('ip', ['link', 'add', 'eth0', 'type', 'bridge']);
    await node('ip', ['addr', 'add', `${NODE_IP}/24`, 'dev', 'eth0']);
    await node('ip', ['link', 'set', 'eth0', 'up']);
    await node('sysctl', ['-qw', 'net.ipv4.ip_forward=1']);
    for (const { name, ip } of pods) {
      const pod = await network.pod('node', name, ip, '10.244.0.1');
      if (name === 'client') from = pod;
      else await network.serve(name, server(name));
    }
    await setUpTestRouting(node, NODE_IP);
    proxy = startProxy({
      informers: cluster.informers,
      nodeName: 'node',
      nodeIPs: [NODE_IP],
      clusterCIDRs: ['10.244.0.0/16'],
      serviceCIDRs: ['10.96.0.0/12'],
      clock: realClock,
      log: silent,
      run: node,
    });
    const three = pods.slice(0, 3).map(({ ip }) => ({ ip, nodeName: 'node' }));
    cluster.put(endpointslices, makeSlice('web', three));
    cluster.informers.start();
    await proxy.synced;
  });

  afterAll(async () => {
    await proxy?.stop();
    cluster.informers.stop();
    await network.close();
  });

  test('Services should be able to create a functioning NodePort service', async () => {
    serve({ type: 'NodePort', ports: [port({ nodePort: NODE_PORT })] });
    await answers(CLUSTER_IP, 80, all, { times: 40 });
    await answers(NODE_IP, NODE_PORT, all, { times: 40 });
  });

  const kinds = [
    ['service with type clusterIP', {}, CLUSTER_IP, 80],
    ['NodePort service', { type: 'NodePort', ports: [port({ nodePort: NODE_PORT })] }, NODE_IP, NODE_PORT],
  ] as const;
  const always = (host: string, number: number) =>
    expect.poll(() => ask(host, number, { times: 15 })).toMatch(/^pod\d 8080$/);

  test.each(kinds)('Services should have session affinity work for %s', async (_, spec, host, number) => {
    serve({ ...spec, sessionAffinity: 'ClientIP' });
    await always(host, number);
  });

  test.each(kinds)('Services should be able to switch session affinity for %s', async (_, spec, host, number) => {
    serve({ ...spec, sessionAffinity: 'None' });
    await answers(host, number, all, { times: 40 });
    serve({ ...spec, sessionAffinity: 'ClientIP' });
    await always(host, number);
  });

  test('Services should serve endpoints on same port and different protocols', async () => {
    const tcp = port({ name: 'tcp-port' });
    const udp = port({ name: 'udp-port', protocol: 'UDP' });
    cluster.put(
      endpointslices,
      makeSlice('web', [{ ip: '10.244.0.5' }], {
        ports: [
          { name: 'tcp-port', protocol: 'TCP', port: 8080 },
          { name: 'udp-port', protocol: 'UDP', port: 8080 },
        ],
      }),
    );
    serve({ ports: [tcp, udp] });
    await answers(CLUSTER_IP, 80, 'pod1 8080');
    await answers(CLUSTER_IP, 80, 'pod1 8080', { protocol: 'UDP' });
    serve({ ports: [tcp] });
    await answers(CLUSTER_IP, 80, 'refused', { protocol: 'UDP' });
    await answers(CLUSTER_IP, 80, 'pod1 8080');
    serve({ ports: [udp] });
    await answers(CLUSTER_IP, 80, 'refused');
    await answers(CLUSTER_IP, 80, 'pod1 8080', { protocol: 'UDP' });
  });

  test.each([
    ['endpoint IPs', '10.244.0.6', 'pod2 8081'],
    ['ports', '10.244.0.5', 'pod1 8081'],
  ])('EndpointSlice should support a Service with multiple %s specified in multiple EndpointSlices', async (...row) => {
    const [, second, answer] = row;
    const slice = (suffix: string, ip: string, number: number) =>
      makeSlice('web', [{ ip }], { suffix, ports: [{ name: suffix, protocol: 'TCP', port: number }] });
    cluster.put(endpointslices, slice('a', '10.244.0.5', 8080), slice('b', second, 8081));
    serve({ ports: [port({ name: 'a' }), port({ name: 'b', port: 81, targetPort: 8081 })] });
    await answers(CLUSTER_IP, 80, 'pod1 8080');
    await answers(CLUSTER_IP, 81, answer);
  });
});
