import { beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';

const SERVE = 'mkdir -p /www; echo hello >/www/index.html; exec httpd -f -p 8080 -h /www';
const NODE_IP = '192.168.77.2';

const pod = (name: string, script: string, container: object = {}) =>
  podManifest(name, { command: ['sh', '-c', script], ...container }, {}, { labels: { app: name } });
const policy = (app: string, spec: object) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: app },
  spec: { podSelector: { matchLabels: { app } }, ...spec },
});
const list = (...items: object[]) => ({ apiVersion: 'v1', kind: 'List', items });

export function networkPolicySuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  let webIP: string;
  let commands: Record<string, string>;

  /** Waits until exactly these of the `commands` succeed in a pod. */
  const reaches = (from: string, wanted: readonly string[]) =>
    eventually(async () => {
      const jobs = Object.entries(commands).map(
        ([name, command]) => `(timeout 1 ${command} >/dev/null 2>&1 && echo ${name}) &`,
      );
      const output = await cluster.exec(from, `${jobs.join('')} wait`);
      expect(output.split('\n').filter(Boolean).sort()).toEqual(wanted.toSorted());
    });
  const WEB = ['pod', 'clusterIP', 'nodePort', 'hostPort'];

  beforeAll(async () => {
    cluster = await borrow();
    const web = pod('web', SERVE, {
      ports: [{ name: 'http', containerPort: 8080, hostPort: 8088 }],
      readinessProbe: { httpGet: { port: 'http' }, periodSeconds: 1, timeoutSeconds: 5 },
    });
    const service = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web' },
      spec: { type: 'NodePort', selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'http', nodePort: 30080 }] },
    };
    // The policy comes first, so the pod becomes ready only if the kubelet's probes pass it.
    await eventually(() => cluster.apply(list(policy('web', {}), web, pod('client', 'exec sleep 9999'), service)));
    await cluster.kubectl(['wait', '--for=condition=Ready', 'pod', '--all', '--timeout=120s']);
    webIP = await cluster.field('pod/web', '.status.podIP');
    const connect = (host: string, port: number) => `nc ${host} ${port} -e true`;
    commands = {
      pod: connect(webIP, 8080),
      clusterIP: connect(await cluster.field('service/web', '.spec.clusterIP'), 80),
      nodePort: connect(NODE_IP, 30080),
      hostPort: connect(NODE_IP, 8088),
      api: connect('$KUBERNETES_SERVICE_HOST', 443),
      kubelet: connect(NODE_IP, 10250),
      dns: 'nslookup -type=a kubernetes.default.svc.cluster.local.',
      dnsTcp: connect('10.96.0.10', 53),
    };
  });

  it('isolates a pod for ingress on every path, but not from itself or its node', async () => {
    await reaches('client', ['api', 'kubelet', 'dns', 'dnsTcp']);
    await reaches('web', Object.keys(commands));
    expect(await cluster.fetch(`http://${webIP}:8080/`)).toBe('hello\n');
    const from = [{ podSelector: { matchLabels: { app: 'client' } } }];
    await cluster.apply(policy('web', { ingress: [{ from, ports: [{ port: 'http' }] }] }));
    await reaches('client', Object.keys(commands));
  });

  it('isolates a pod for egress from pods, DNS, the node and the API server', async () => {
    const allow = (...egress: object[]) => cluster.apply(policy('client', { policyTypes: ['Egress'], egress }));
    await allow();
    await reaches('client', []);
    const kubeDns = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } },
    };
    await allow(
      { to: [kubeDns], ports: [{ protocol: 'UDP', port: 53 }] },
      { to: [{ ipBlock: { cidr: `${NODE_IP}/32` } }], ports: [{ port: 6443 }] },
    );
    await reaches('client', ['dns', 'api']);
    await allow({ ports: [{ port: 53 }] }, { to: [{ podSelector: {} }], ports: [{ port: 'http' }] });
    await reaches('client', ['dnsTcp', ...WEB]);
  });

  it("is in force for a pod's first packet", async () => {
    const first = pod('first', `timeout 1 nc ${NODE_IP} 6443 -e true && echo open || echo denied; exec sleep 9999`);
    await cluster.apply(list(policy('first', { policyTypes: ['Egress'] }), first));
    expect(
      await eventually(async () => (await cluster.kubectl(['logs', 'first'])) || Promise.reject(new Error('no log'))),
    ).toMatch(/^denied$/m);
  });

  it('explains a verdict', async () => {
    const text = await cluster.skiff('explain', 'traffic', 'client', 'svc/web', '80');
    expect(text.stdout).toContain('Ingress: allowed by NetworkPolicy default/web, spec.ingress[0]');
    const json = await cluster.skiff(
      'explain',
      'traffic',
      'client',
      'svc/kube-system/kube-dns',
      '53/udp',
      '-o',
      'json',
    );
    expect(JSON.parse(json.stdout)).toMatchObject({
      verdict: 'denied',
      paths: [{ destination: { kind: 'ClusterDNS' } }],
    });
  });

  it('removes its rules with the cluster', async () => {
    expect((await cluster.namespace.run('nft', ['list', 'tables'])).stdout).toContain('network-policy');
    expect((await cluster.skiff('status')).code).toBe(0);
    expect(await cluster.skiff('down', '--timeout=0')).toMatchObject({ code: 0, stderr: '' });
    expect(await cluster.leftovers()).toEqual([]);
  });
}
