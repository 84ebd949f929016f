import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterPaths } from '../../src/machine/state/data-dir/paths.ts';
import { eventually } from '../support/eventually.ts';
import { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('curl', 'iptables-nft', 'iptables-legacy');

const CLOSE_WAIT = 'net.netfilter.nf_conntrack_tcp_timeout_close_wait';

/** Takes the DNS ports on the wildcard address, and serves HTTP on loopback. */
const hostPrograms = `
  for (const port of [53, 10053]) require('node:dgram').createSocket('udp4').bind(port);
  require('node:http').createServer((_, response) => response.end('host')).listen(81, '127.0.0.1', () => console.log('up'));`;

const denyByDefault = (iptables: string) =>
  `${iptables} -A INPUT -i lo -j ACCEPT; ${iptables} -P INPUT DROP; ${iptables} -P FORWARD DROP`;
const nativeFirewall = `nft 'table inet wall {
  chain in { type filter hook input priority 0; iif lo accept; reject; }
  chain through { type filter hook forward priority 0; policy drop; }
}'`;

describe.skipIf(reason !== undefined)('a cluster on a laptop', () => {
  let cluster: SkiffCluster;
  let neighbour: NetworkNamespace;
  let programs: ChildProcess;
  let podIP: string;

  const get = (target: string, where = cluster.namespace) => where.sh(`curl -sS --noproxy '*' -m 1 http://${target}/`);
  const answers = (targets: readonly string[], where?: NetworkNamespace) =>
    eventually(async () => {
      for (const target of targets) expect(await get(target, where)).toBe('pod');
    });
  /** DNS, a Service, forwarding, the API server and the kubelet's server. */
  const podsWork = () =>
    eventually(async () => {
      const script = 'nc $KUBERNETES_SERVICE_HOST 443 -e true && exec wget -qO- http://web.default.svc.cluster.local./';
      expect(await cluster.kubectl(['exec', 'web', '--', 'timeout', '2', 'sh', '-c', script])).toBe('pod\n');
    });
  const closeWait = async () => +(await cluster.namespace.sh(`sysctl -n ${CLOSE_WAIT}`));
  const allWorks = async () => {
    await answers(['localhost:8088', 'localhost:30080', 'localhost']);
    await answers(['192.168.88.5:8088', '192.168.88.5:30080', '192.168.88.5'], neighbour);
    await podsWork();
  };

  beforeAll(async () => {
    cluster = await SkiffCluster.create('laptop');
    neighbour = await NetworkNamespace.create(`skiff-neighbour-${process.pid}`);
    await cluster.namespace.sh(
      `ip address flush uplink; ip link add lan master uplink up type veth peer name eth0 netns ${neighbour.name}`,
    );
    await neighbour.sh('ip link del uplink; ip address add 192.168.88.9/24 dev eth0; ip link set eth0 up');
    programs = cluster.namespace.spawn(process.execPath, ['-e', hostPrograms]);
    await once(programs.stdout ?? programs, 'data');
    await cluster.up();
    const metadata = { name: 'web', labels: { app: 'web' } };
    const container = {
      name: 'web',
      image: busyboxImageName,
      command: [
        'sh',
        '-c',
        'mkdir -p /www; echo pod >/www/index.html; trap exit TERM; httpd -f -p 8080 -h /www & wait',
      ],
      ports: [{ containerPort: 8080, hostPort: 8088 }],
    };
    const ports = [80, 81].map((port) => ({ name: `p${port}`, port, targetPort: 8080, nodePort: 30000 + port }));
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { type: 'LoadBalancer', selector: metadata.labels, ports },
    });
    await eventually(() =>
      cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [container] } }),
    );
    await cluster.kubectl(['wait', '--for=condition=Ready', 'pod/web', '--timeout=60s']);
    podIP = await cluster.field('pod/web', '.status.podIP');
  });

  afterAll(async () => {
    programs?.kill();
    await cluster?.remove();
    await neighbour?.remove();
  });

  it('works without a network and with port 53 taken', async () => {
    await podsWork();
    await answers(['localhost:8088', 'localhost:30080', 'localhost']);
    await expect(cluster.kubectl(['exec', 'web', '--', 'nslookup', 'outside.example.'])).rejects.toThrow('SERVFAIL');
  });

  it("leaves a localhost port to the host's program", async () => {
    expect(await get('127.0.0.1:81')).toBe('host');
  });

  it('follows the host to a new address', async () => {
    await cluster.namespace.sh('ip address add 192.168.88.5/24 dev uplink; ip route add default via 192.168.88.1');
    await allWorks();
    expect(await cluster.field('node/node-a', '.status.addresses[0].address')).toBe('192.168.88.5');
    expect(await cluster.field('endpointslice/kubernetes', '.endpoints[*].addresses[0]')).toBe('192.168.88.5');
    expect(await cluster.field('service/web', '.status.loadBalancer.ingress[*].ip')).toBe('192.168.88.5');
    expect(await cluster.kubectl(['--server=https://192.168.88.5:6443', 'get', '--raw=/api'])).toContain(
      '192.168.88.5:6443',
    );
  });

  it('restores edited rules, links, routes and sysctls', async () => {
    const { instance } = clusterPaths(cluster.dataDir);
    await cluster.namespace.sh(`nft flush map ip ${instance} service-ips; nft 'add chain ip ${instance} filter-forward { policy drop; }'
      ip link del ${instance}; ip route del ${podIP}; sysctl -w net.ipv4.ip_forward=0`);
    await allWorks();
  });

  it('remembers a half-closed connection for an hour', async () => {
    expect(await closeWait()).toBe(3600);
  });

  it("restores the CNI configuration, with the uplink's present MTU", async () => {
    const file = join(clusterPaths(cluster.dataDir).cniConfDir, '10-skiff.conflist');
    rmSync(file);
    await cluster.namespace.sh('ip link set uplink mtu 1300');
    await eventually(async () => expect(readFileSync(file, 'utf8')).toContain('"mtu": 1300'));
  });

  it('routes a further ServiceCIDR', async () => {
    const spec = { cidrs: ['10.200.0.0/24'] };
    await cluster.apply({ apiVersion: 'networking.k8s.io/v1', kind: 'ServiceCIDR', metadata: { name: 'more' }, spec });
    await eventually(async () =>
      expect(await cluster.namespace.sh('ip route show 10.200.0.0/24')).toContain('dev skiff'),
    );
    await eventually(() => expect(get('10.200.0.7')).rejects.toThrow('exit code 7'));
  });

  it('passes its own traffic, and no other, through firewalls that are loaded later', async () => {
    await neighbour.sh(`ip route add ${podIP} via 192.168.88.5`);
    await answers([`${podIP}:8080`], neighbour);
    await cluster.namespace.sh(
      `nft flush ruleset; ${denyByDefault('iptables-nft')}; ${denyByDefault('iptables-legacy')}; ${nativeFirewall}`,
    );
    await allWorks();
    const blocked = [`${podIP}:8080`, '192.168.88.5:10250'];
    await Promise.all(blocked.map((target) => expect(get(target, neighbour)).rejects.toThrow(/exit code (7|28)/)));
  });

  it("reports an administrator's rule that blocks pods, and does not override it", async () => {
    expect(await cluster.skiff('status')).toMatchObject({ code: 0 });
    await cluster.namespace.sh('iptables-nft -I FORWARD -s 10.244.0.0/16 -j REJECT');
    const { code, stdout } = await cluster.skiff('status');
    expect(stdout).toMatch(/pods cannot reach each other.*iptables-nft/s);
    expect(code).not.toBe(0);
  });

  it('leaves the firewalls and conntrack as they were', async () => {
    expect(await cluster.skiff('down', '--timeout=0')).toMatchObject({ code: 0 });
    const rules = await cluster.namespace.sh('nft list ruleset; iptables-nft -S; iptables-legacy -S');
    expect(rules).not.toMatch(/skiff|mark/);
    expect(rules.match(/-P (INPUT|FORWARD) DROP/g)).toHaveLength(4);
    expect(await closeWait()).toBe(60);
    expect(await cluster.leftovers()).toEqual([]);
  });
});
