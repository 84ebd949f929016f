import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { startWeb } from '../support/hosts/workloads/web.ts';

const reason = whyNoContainers() ?? whyNoKubectl();

describe.skipIf(reason !== undefined)('skiff addon', () => {
  let cluster: SkiffCluster;
  const resolve = (name = 'web.default.svc.skiff.test') =>
    cluster.tryKubectl(`exec deploy/web -- timeout 2 nslookup -type=a ${name}`);

  beforeAll(async () => {
    cluster = await SkiffCluster.create('addons');
    await cluster.up('--disable', 'metrics-server', '--cluster-domain', 'Skiff.test.');
    await startWeb(cluster);
  });
  afterAll(() => cluster?.remove());

  it('lists add-ons and respects --disable', async () => {
    const { stdout } = await cluster.skiff('addon', 'list');
    expect(stdout).toMatch(/^dns +enabled/m);
    expect(stdout).toMatch(/^metrics-server +disabled/m);
    expect((await cluster.tryKubectl('top nodes')).stderr).toContain('Metrics API not available');
    expect(await cluster.skiff('addon', 'enable', 'metrics-server')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--disable metrics-server'),
    });
    expect(await cluster.skiff('addon', 'enable', 'typo')).toMatchObject({ code: 2 });
  });

  it("gives no pod an address from another pod network's list, and says how to go on", async () => {
    const file = join(cluster.dataDir, 'cni/conf/10-other.conflist');
    const subnet = await cluster.kubectl('get node node-a -o jsonpath={.spec.podCIDR}');
    const ipam = { type: 'host-local', dataDir: join(cluster.home, 'leases'), subnet };
    writeFileSync(file, JSON.stringify({ cniVersion: '0.3.1', name: 'other', plugins: [{ type: 'ptp', ipam }] }));
    await cluster.kubectl(['run', 'new', `--image=${busyboxImageName}`, '--command', '--', 'httpd', '-f']);
    await eventually(async () => expect(await cluster.kubectl('events --for pod/new')).toContain(file));
    expect(await cluster.kubectl('get pod new -o jsonpath={.status.podIP}')).toBe('');
    const { stdout } = await cluster.skiff('status');
    expect(stdout).toContain('up --recreate-pods --disable metrics-server,pod-network,network-policy');
    expect(stdout).toMatch(/node node-a +ready/);
    await cluster.namespace.run('sh', ['-c', /"(mv [^"]+)"/.exec(stdout)?.[1] ?? 'false']);
    await cluster.kubectl('wait --for=condition=Ready pod/new --timeout=30s');
    await cluster.kubectl('delete pod new --now');
  });

  it('uses the cluster domain for pods, the API server certificate and status', async () => {
    expect((await cluster.tryKubectl('exec deploy/web -- cat /etc/resolv.conf')).stdout).toContain(
      'search default.svc.skiff.test',
    );
    expect(
      (await cluster.tryKubectl('get --raw /readyz --tls-server-name kubernetes.default.svc.skiff.test')).stdout,
    ).toBe('ok');
    expect(await cluster.skiff('status')).toMatchObject({ code: 0 });
  });

  it('fails status while no sandbox can start', async () => {
    const leases = join(cluster.dataDir, 'cni/state/leases');
    await cluster.namespace.sh(`mv ${leases} ${leases}.away; touch ${leases}`);
    const status = await cluster
      .skiff('status')
      .finally(() => cluster.namespace.sh(`rm ${leases}; mv ${leases}.away ${leases}`));
    expect(status).toMatchObject({ code: 1, stdout: expect.stringMatching(/^✗ sandbox .*not a directory.*✓ writes/s) });
  });

  it('serves static hosts, reports an invalid key and exports metrics', async () => {
    const data = { hosts: '192.0.2.7 nas.lan', stubDomains: '{corp: [nonsense]}' };
    await cluster.apply({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'skiff-dns', namespace: 'kube-system' },
      data,
    });
    await eventually(async () => expect((await resolve('nas.lan')).stdout).toContain('192.0.2.7'));
    await eventually(async () =>
      expect((await cluster.tryKubectl('events -n kube-system --for configmap/skiff-dns')).stdout).toContain(
        'stubDomains: "nonsense" is not an IP',
      ),
    );
    expect((await cluster.skiff('explain', '-n', 'kube-system')).stdout).toContain('"nonsense" is not an IP');
    expect((await cluster.tryKubectl('get --raw /api/v1/nodes/node-a/proxy/metrics')).stdout).toMatch(
      /^skiff_dns_responses_total{source="local",rcode="NOERROR"} [1-9]/m,
    );
  });

  it("sends an agent and its add-ons nothing for another node's heartbeats", async () => {
    const received = async () => {
      // The socket of a kubectl that has exited can linger in FIN-WAIT-1, with the bytes of all its responses.
      const { stdout } = await cluster.namespace.run('ss', ['-Htni', 'state', 'established', 'dport', '=', ':6443']);
      return [...stdout.matchAll(/bytes_received:(\d+)/g)].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
    };
    const times = Array.from({ length: 40 }, (_, i) => new Date(Date.now() + 1000 * i).toISOString());
    const bytesFor = async (flags: string[], objectAt: (time: string) => object) => {
      const before = await received();
      const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: times.map(objectAt) });
      await cluster.kubectl(['apply', '--server-side', '--validate=false', ...flags, '-f', '-'], list);
      return (await received()) - before;
    };
    // Large objects set the events apart from the agent's own traffic.
    const metadata = { name: 'other', annotations: { padding: 'x'.repeat(20_000) } };
    const node = (condition: object) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata,
      status: { conditions: [{ type: 'MemoryPressure', status: 'False', ...condition }] },
    });
    const lease = (time: string) => ({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { ...metadata, namespace: 'kube-node-lease' },
      spec: { renewTime: time.replace('Z', '000Z') },
    });
    await cluster.kubectl(['create', '-f', '-'], JSON.stringify(node({})));
    const status = ['--subresource=status'];
    expect(await bytesFor(status, (message) => node({ message }))).toBeGreaterThan(600_000);
    expect(await bytesFor([], lease)).toBeLessThan(150_000);
    expect(await bytesFor(status, (lastHeartbeatTime) => node({ lastHeartbeatTime }))).toBeLessThan(150_000);
    await cluster.tryKubectl('delete node other');
  });

  it('disables and enables DNS on a running cluster', async () => {
    expect((await resolve()).code).toBe(0);
    expect(await cluster.skiff('addon', 'disable', 'dns')).toMatchObject({ code: 0 });
    expect((await cluster.tryKubectl('get service kube-dns -n kube-system')).stderr).toContain('NotFound');
    await eventually(async () => expect((await resolve()).code).not.toBe(0));
    await eventually(async () => expect((await cluster.namespace.run('ss', ['-uln'])).stdout).not.toContain(':10053'));

    expect(await cluster.skiff('addon', 'enable', 'dns')).toMatchObject({ code: 0 });
    await eventually(async () => expect((await resolve()).code).toBe(0));
  });
});
