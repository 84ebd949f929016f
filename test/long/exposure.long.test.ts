// What other machines reach of a cluster, and at which address.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { gateway, httpListener, route, smallCrds, toService } from '../support/gateway-api.ts';
import type { Host } from '../support/hosts/host.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { echoPod, echoService, list, urlOf } from '../support/hosts/workloads/network-pods.ts';

const patiently = { timeout: 60_000, interval: 1000 };
const DUAL = '--cluster-cidr 10.244.0.0/16,fd00:10:244::/56';
const [PUBLIC, PUBLIC_V6] = ['203.0.113.7', '2001:db8::7'];
const balancer = echoService('web', {
  type: 'LoadBalancer',
  ipFamilyPolicy: 'PreferDualStack',
  ports: [{ port: 81, targetPort: 8080, nodePort: 30081 }],
});

describe.skipIf(whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('wg', 'wireguard-go'))(
  'from another machine',
  () => {
    let lan: Lan;
    let a: Machine;
    let b: Machine;
    const apply = (...items: object[]) => a.sh('kubectl apply -f -', JSON.stringify(list(...items)));
    const field = (object: string, path: string) => a.sh(`kubectl get ${object} -o 'jsonpath={${path}}'`);
    const published = (object: string) =>
      expect.poll(() => field(object, '.status.loadBalancer.ingress[*].ip'), patiently);
    const answers = (from: Host, url: string) =>
      expect.poll(() => from.sh(`curl -sSf -m 2 ${url}`), patiently).toMatch(/^(one|two) /);
    const answersPod = (pod: string, url: string) =>
      expect.poll(() => a.sh(`kubectl exec ${pod} -- timeout 2 wget -qO- ${url}`), patiently).toMatch(/^(one|two) /);
    async function addGateway(name: string, port: number, spec = {}, metadata = {}): Promise<string> {
      await apply(
        gateway(name, [{ ...httpListener, port }], spec, metadata),
        route('HTTPRoute', name, [toService('web', { port: 81 })], { parentRefs: [{ name }] }),
      );
      await a.sh(`kubectl wait --for=condition=Programmed gateway/${name} --timeout=90s`);
      return field(`gateway/${name}`, '.status.addresses[*].value');
    }

    beforeEach(async () => {
      lan = await Lan.create();
      [a, b] = [await lan.add('a'), await lan.add('b')];
      await copyBusybox(a);
      await a.sh('ip address add fd00:1::10/64 dev lan nodad; ip route add ::/0 via fd00:1::1');
      await lan.gateway.sh('ip address add fd00:1::1/64 dev lan nodad');
    });
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail') console.log(a.logs(8), b.logs(8));
      await lan[Symbol.asyncDispose]();
    });

    test('--node-external-ip publishes an address behind 1:1 NAT', async () => {
      // b moves to the outside. The router forwards nothing else, and has no hairpin NAT.
      await b.sh(`ip address flush dev lan scope global; ip address add 198.51.100.2/24 dev lan; ip address add 2001:db8:1::2/64 dev lan nodad
      ip route add default via 198.51.100.1; ip route add ::/0 via 2001:db8:1::1`);
      await lan.gateway.sh(
        `ip link set port11 nomaster; ip address add 198.51.100.1/24 dev port11; ip address add 2001:db8:1::1/64 dev port11 nodad
      sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; nft -f -`,
        [
          ['ip', PUBLIC, a.address],
          ['ip6', PUBLIC_V6, 'fd00:1::10'],
        ]
          .map(
            ([ip, outer, inner]) => `table ${ip} cloud {
        chain arriving { type nat hook prerouting priority -100; iifname port11 ${ip} daddr ${outer} dnat to ${inner}; iifname port11 drop; }
        chain leaving { type nat hook postrouting priority 100; oifname port11 ${ip} saddr ${inner} snat to ${outer}; }
      }`,
          )
          .join('\n'),
      );
      expect(await a.refusal('skiff up --node-external-ip example.test')).toContain('is not an IP address');
      expect(await a.refusal(`skiff up --node-external-ip ${PUBLIC_V6}`)).toContain('is not an IPv4 address');
      await a.sh(`skiff up ${DUAL} --node-external-ip 203.0.113.6; skiff image load busybox.tar`);
      const spec = { defaultBackend: { service: { name: 'web', port: { number: 81 } } } };
      await apply(...smallCrds, echoPod('one', 'a'), balancer, {
        apiVersion: 'networking.k8s.io/v1',
        kind: 'Ingress',
        metadata: { name: 'web' },
        spec,
      });
      await published('service/web').toBe('203.0.113.6 fd00:1::10');

      await a.sh(`skiff up --node-external-ip ${PUBLIC},${PUBLIC_V6}`);
      await published('service/web').toBe(`${PUBLIC} ${PUBLIC_V6}`);
      expect(await addGateway('all', 82)).toBe(`${PUBLIC_V6} ${PUBLIC}`);
      expect(await addGateway('fixed', 83, { addresses: [{ value: PUBLIC }] })).toBe(PUBLIC);
      for (const url of [
        urlOf(PUBLIC, 83),
        ...[80, 81, 82, 30081].flatMap((port) => [urlOf(PUBLIC, port), urlOf(PUBLIC_V6, port)]),
      ])
        await Promise.all([answers(b, url), answers(a, url), answersPod('one', url)]);
      const ca = await a.sh("kubectl get configmap kube-root-ca.crt -o 'jsonpath={.data.ca\\.crt}'");
      expect(await b.sh(`cat >ca.crt; curl -sS --cacert ca.crt https://${PUBLIC}:6443/livez`, ca)).toBe('ok');

      await a.sh('skiff up --pod-routing wireguard');
      await b.join(a, 'agent');
      await copyBusybox(b);
      await b.sh('skiff image load busybox.tar');
      await apply(echoPod('two', 'b'));
      for (const url of [
        urlOf(PUBLIC, 81),
        urlOf('198.51.100.2', 81),
        urlOf(await field('pod/one', '.status.podIP'), 8080),
      ])
        await answersPod('two', url);
      for (const object of ['service/web', 'ingress/web']) await published(object).toBe(`${PUBLIC} ${PUBLIC_V6}`);
      await b.sh('skiff up --node-external-ip 203.0.113.9');
      await published('service/web').toBe(`${PUBLIC} 203.0.113.9 ${PUBLIC_V6}`);

      for (const machine of [b, a]) await machine.sh('skiff up --node-external-ip=');
      await published('service/web').toMatch(/^192\.168\.1\.10 198\.51\.100\.2 /);
      expect(await a.sh('skiff token create')).toContain(`--server https://${a.address}:6443`);
    });

    test('a Gateway with a cluster IP is closed', async () => {
      await a.sh('skiff up; skiff image load busybox.tar');
      await apply(...smallCrds, echoPod('one', 'a'), balancer);
      await a.sh('kubectl wait --for=condition=Established crd --all');
      const url = urlOf(
        await addGateway('inner', 80, {}, { annotations: { 'skiff.dev/service-type': 'ClusterIP' } }),
        80,
      );
      await Promise.all([answers(a, url), answersPod('one', url)]);
      const port = Number(await field('service/inner-skiff', '.spec.ports[0].targetPort'));
      const exitCode = async (address: string) => (await lan.gateway.attempt(`curl -m 1 ${urlOf(address, port)}`)).code;
      expect([await exitCode(a.address), await exitCode('fd00:1::10')]).toEqual([28, 28]);
      expect(await a.sh('skiff status')).not.toContain('firewall');
      await a.sh('nft flush ruleset');
      for (const address of [a.address, 'fd00:1::10']) {
        // HAProxy resets the connection at some stage, unless the table is back already.
        expect([7, 28, 52, 55, 56]).toContain(await exitCode(address));
        await answers(a, urlOf(address, port));
      }
      await expect.poll(() => exitCode(a.address), patiently).toBe(28);
      expect(await a.sh('skiff down >/dev/null 2>&1; nft list tables')).toBe('');
    });

    test('a native kind cluster listens only on loopback and its own networks', async () => {
      const extraPortMappings = [{ containerPort: 8088, hostPort: 8088, listenAddress: '127.0.0.1' }];
      const kubeadmConfigPatches = ['kind: KubeProxyConfiguration\nmetricsBindAddress: 0.0.0.0'];
      const nodes = [{ role: 'control-plane', extraPortMappings }, { role: 'worker' }];
      await a.sh(
        'skiff kind create cluster --config -; skiff kind load image-archive busybox.tar',
        JSON.stringify({ kind: 'Cluster', apiVersion: 'kind.x-k8s.io/v1alpha4', nodes, kubeadmConfigPatches }),
      );
      await apply(echoPod('one', 'kind-control-plane', { hostPort: 8088 }), balancer);
      await answers(a, urlOf('127.0.0.1', 8088));
      expect(await a.sh('skiff status --name kind-kind')).toContain('pods reach the kubernetes Service');
      const sockets = (await a.sh("ss -Hltnu | awk '{ print $5 }'")).split('\n');
      expect(sockets.filter((address) => !/^(127|10)\./.test(address))).toEqual([]);
      for (const port of [6444, 8088, 81, 30081])
        expect((await b.attempt(`curl -m 2 ${a.address}:${port}`)).code).toBe(7);
    });

    test("a cluster that gets a worker stays at the host's address, and follows it", async () => {
      await a.sh(`skiff up ${DUAL}; skiff image load busybox.tar`);
      await apply(echoPod('one', 'a', { hostPort: 8088 }), balancer);
      await a.sh('skiff node add');
      await apply(echoPod('two', 'a-2'));
      await a.sh('kubectl wait --for=condition=Ready pod/one pod/two --timeout=90s');
      async function expectAt(address: string, client: Host) {
        await expect.poll(() => field('node/a', '.status.addresses[0].address'), patiently).toBe(address);
        for (const ip of (await field('pod/two', '.status.podIPs[*].ip')).split(' '))
          await answersPod('one', urlOf(ip, 8080));
        for (const port of [81, 30081, 8088]) await answers(client, urlOf(address, port));
        await expect.poll(async () => (await a.attempt('skiff status')).stdout, patiently).not.toContain('✗');
      }
      await expectAt(a.address, b);
      await a.sh(
        'ip -4 address flush dev lan; ip address add 192.168.1.20/24 dev lan; ip route add default via 192.168.1.1',
      );
      await expectAt('192.168.1.20', b);
      expect(await a.sh('skiff node exec a-2 -- ip route')).not.toContain(a.address);
      await a.sh('ip address flush dev lan');
      await expectAt('10.200.0.1', a);
    });
  },
);
