import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { whyNoContainers, whyNoKubectl, whyNoRelease } from '../support/hosts/requirements.ts';
import { install, minorAfter, slowResolver, startClient } from '../support/hosts/upgrade-hosts.ts';
import { installBridge } from '../support/hosts/workloads/bridge-network.ts';
import type { DnsReport } from '../support/hosts/workloads/dns-traffic.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { list } from '../support/hosts/workloads/network-pods.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoRelease();
if (reason) console.log(`the tests of cluster DNS are skipped: ${reason}`);

const patiently = { timeout: 60_000, interval: 300 };
const API = 'kubernetes.default.svc.cluster.local';
const CLUSTER_DNS = [`10.96.0.10=${API}`, '10.96.0.10=*.example'];

let host: PrivateHost;
const apply = (...objects: object[]) => host.sh('kubectl apply -f -', JSON.stringify(list(...objects)));
const system = (args: string) => host.sh(`kubectl -n kube-system ${args}`);
const dnsPods = () => system(`get pods -l k8s-app=kube-dns -o 'jsonpath={range .items[*]}{.status.podIP}:53{end}'`);
const endpoints = (service: string) =>
  system(`get endpointslices -l kubernetes.io/service-name=${service} \
    -o 'jsonpath={range .items[*]}{.endpoints[?(@.conditions.ready==true)].addresses[0]}:{.ports[0].port}{end}'`);
const expectPodEndpoint = (service: string) =>
  expect
    .poll(
      async () => /^10\.244.*:53$/.test(await dnsPods()) && (await endpoints(service)) === (await dnsPods()),
      patiently,
    )
    .toBe(true);

async function lookUp(pod: string, name: string, server = ''): Promise<string | undefined> {
  const { stdout } = await host.attempt(`kubectl exec ${pod} -- timeout 2 nslookup -type=a ${name}. ${server}`);
  return /^Address: (.*)$/m.exec(stdout)?.[1];
}

async function startPods(...pods: object[]): Promise<void> {
  await copyBusybox(host);
  await host.sh('skiff image load busybox.tar; kubectl wait --for=create serviceaccount/default');
  await apply(...pods);
  await host.sh('kubectl wait --for=condition=Ready pods --all --timeout=90s');
}

async function expectNoLoss(targets: string[], work: () => Promise<unknown>): Promise<void> {
  const client = `node $REPO/test/support/hosts/workloads/dns-traffic.ts '${targets.join("' '")}'`;
  const stop = await startClient<DnsReport>(host, `nsenter -n -t $(pgrep -ofx 'sleep 9999') ${client}`);
  await work();
  await host.sh('sleep 2');
  const { answered, failures } = await stop();
  console.log(`${answered} queries were answered`);
  expect(failures).toEqual([]);
  expect(answered).toBeGreaterThan(50);
}

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script = 'kubectl get pods,endpointslices -A -o wide; tail -n 20 /var/lib/skiff/logs/{server,agent}.log';
  console.log((await host.attempt(script)).stdout);
});

describe.skipIf(reason !== undefined)('with another pod network', () => {
  beforeAll(async () => {
    host = await PrivateHost.create();
    await host.sh('mount -t tmpfs tmpfs /opt; rm -rf /etc/cni');
    host.spawn(slowResolver);
    await installBridge(host);
    install(host, { command: await releaseCommand('5854a4e4') });
    await host.sh('skiff up --disable pod-network,network-policy');
    await host.sh('kubectl label namespace kube-system pod-security.kubernetes.io/enforce=restricted');
    await startPods(podManifest('client'), podManifest('outside', {}, { dnsPolicy: 'Default' }));
  }, 300_000);
  afterAll(async () => {
    await host?.remove();
  });

  test('an upgrade from commit 5854a4e4 moves DNS to port 53 of a restricted pod, and loses no query', async () => {
    expect(await endpoints('kube-dns')).toBe('192.168.77.2:10053');
    install(host);
    await expectNoLoss(CLUSTER_DNS, async () => {
      await host.sh('skiff up');
      await expectPodEndpoint('kube-dns');
    });
    expect(await host.sh('ss -Hlntu sport = :53')).not.toMatch(/0\.0\.0\.0:53|192\.168\.77\.2:53/);
  });

  test("the next upgrade loses no query to the pod or to the host's resolver", async () => {
    await expect
      .poll(() => host.sh('kubectl exec outside -- cat /etc/resolv.conf'), patiently)
      .toBe('nameserver 10.96.0.0');
    install(host, { version: minorAfter(1) });
    await expectNoLoss([...CLUSTER_DNS, '10.96.0.0=*.example'], async () => {
      expect(await host.sh('skiff up 2>&1')).not.toContain('may pause');
    });
  });

  test('deleting the pod or its DaemonSet loses no query, and both come back', async () => {
    await expectNoLoss(CLUSTER_DNS, async () => {
      for (const what of ['pod', 'daemonset --cascade=foreground']) {
        await system(`delete ${what} -l k8s-app=kube-dns`);
        await expectPodEndpoint('kube-dns');
      }
    });
  });

  test("a tenant's pod with the same labels gets neither queries nor sockets", async () => {
    const labels = { 'k8s-app': 'kube-dns', 'skiff.dev/dns-pod': 'true', 'io.kubernetes.pod.namespace': 'kube-system' };
    await startPods(podManifest('copy', {}, {}, { labels }));
    await system('rollout restart daemonset/skiff-dns');
    await system('rollout status daemonset/skiff-dns');
    await expectPodEndpoint('kube-dns');
    expect(await lookUp('copy', API)).toBe('10.96.0.1');
    expect(await lookUp('copy', API, '127.0.0.1')).toBeUndefined();
  });

  test('a drained node keeps its DNS pod, and disabling the add-on removes it', async () => {
    const before = await dnsPods();
    await host.sh('kubectl drain host --ignore-daemonsets --force');
    expect(await endpoints('kube-dns')).toBe(before);
    await host.sh('skiff addon disable dns');
    await expect.poll(() => system('get daemonsets,pods,services -o name'), patiently).not.toContain('dns');
    await host.sh('skiff addon enable dns');
    await expectPodEndpoint('kube-dns');
  });
});

describe.skipIf(reason !== undefined)("with Skiff's pod network", () => {
  const egress = (...rules: object[]) => ({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name: 'egress' },
    spec: { podSelector: {}, policyTypes: ['Egress'], egress: rules },
  });
  const kubeDns = { to: [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } } }] };

  beforeAll(async () => {
    host = await PrivateHost.create();
    host.spawn(slowResolver);
    await host.sh('skiff up');
    await startPods(podManifest('client'), podManifest('outside', {}, { dnsPolicy: 'Default' }));
  }, 300_000);
  afterAll(() => host?.remove());

  test('there are DNS pods only while a Service selects them', async () => {
    expect(await system('get daemonsets,pods -o name')).toBe('');
    const ports = ['UDP', 'TCP'].map((protocol) => ({ name: protocol.toLowerCase(), protocol, port: 53 }));
    const spec = { clusterIP: '10.96.0.53', selector: { 'k8s-app': 'kube-dns' }, ports };
    await apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'upstream', namespace: 'kube-system' }, spec });
    await apply(egress(kubeDns));
    await expect.poll(() => lookUp('client', API, '10.96.0.53'), patiently).toBe('10.96.0.1');
    await host.sh('kubectl exec client -- nc -w 2 10.96.0.53 53 -e true');
    expect(await endpoints('kube-dns')).toBe('10.244.0.1:53');
    await system('delete service upstream');
    await expect.poll(() => system('get daemonsets,pods -o name'), patiently).toBe('');
  });

  test("a rule for kube-dns does not open the host's resolver, and one for port 53 does", async () => {
    await apply(egress(kubeDns));
    await expect.poll(() => lookUp('outside', 'a.example'), patiently).toBeUndefined();
    await apply(egress({ ports: [{ protocol: 'UDP', port: 53 }] }));
    await expect.poll(() => lookUp('outside', 'a.example'), patiently).toBe('203.0.113.1');
    await host.sh('kubectl delete networkpolicy egress');
  });

  test("dnsPolicy Default reaches the host's loopback resolver, also without cluster DNS", async () => {
    // The host's resolver gives this address for every name.
    expect(await lookUp('outside', API)).toBe('203.0.113.1');
    await host.sh('skiff addon disable dns');
    await expect.poll(() => lookUp('client', API), patiently).toBeUndefined();
    expect(await lookUp('outside', 'b.example')).toBe('203.0.113.1');
    await host.sh('ip -n router route add 10.0.0.0/8 via 192.168.77.2');
    for (const server of ['10.96.0.0', '10.244.0.1:10054']) {
      const fromLan = await host.attempt(`ip netns exec router busybox timeout 1 busybox nslookup c.example ${server}`);
      expect(fromLan.stdout).not.toContain('203.0.113.1');
    }
  });
});
