import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { answers, applyAndWait, copyBusybox, podOn, webOnEveryNode } from '../support/hosts/workloads/multi-node.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('curl', 'docker-registry', 'skopeo');
if (reason) console.log(`long multi-node tests are skipped: ${reason}`);

const systemd = 'mkdir -p /run/systemd/system; install "$REPO/test/long/fake-systemctl.sh" bin/systemctl';

describe.skipIf(reason !== undefined)('nodes and clusters on one host', () => {
  let host: PrivateHost;
  let before: string;
  const served = (url: string, expected: string[], via = '') =>
    eventually(async () => expect(await answers(host, url, via), url).toEqual(expected), { withinMs: 90_000 });
  const startWeb = (flags: string, web = webOnEveryNode('hi')) =>
    host.sh(`skiff up ${flags}; skiff image load busybox.tar; ${applyAndWait}`, web);

  beforeEach(async () => {
    host = await PrivateHost.create();
    before = await host.kernelState();
    await copyBusybox(host);
  });

  afterEach(() => host.remove());

  it('grows a running one-node cluster, and keeps loaded images the same on nodes that come and go', async () => {
    await startWeb('');
    const container = `kubectl get ${podOn('host')} -o 'jsonpath={.status.containerStatuses[0].containerID}'`;
    const first = await host.sh(container);
    expect(await host.sh('skiff node add')).toContain('Containers keep running');
    await served('http://192.168.77.2/', ['hi host', 'hi host-2'], 'nsenter --net=/run/netns/router');
    await host.sh('skiff node add gpu');
    await served('http://localhost/', ['hi gpu', 'hi host', 'hi host-2']);
    expect(await host.sh(container)).toBe(first);
    expect(await host.sh('skiff logs agent --node gpu')).toContain('started containerd');
    expect(await host.sh('skiff logs agent')).toMatch(/^\[host-2\/agent\] /m);

    expect(await host.refusal(`skiff image rm ${busyboxImageName}`)).toMatch(/pod default\/web-\w+ uses it/);
    await host.sh('skiff image load - --tag old:1 <busybox.tar; skiff node stop gpu');
    expect((await host.attempt('skiff status')).stdout).toMatch(
      /✗ node gpu +stopped\n +Start it: skiff node start gpu/,
    );
    await host.sh('skiff image rm old:1; skiff image load busybox.tar --tag new:1; skiff node start gpu');
    const images: { repoTags: string[]; nodes: string[] }[] = JSON.parse(await host.sh('skiff image ls -o json'));
    expect(images.filter(({ repoTags }) => repoTags.join().includes('busybox'))).toMatchObject([
      { repoTags: expect.arrayContaining(['docker.io/library/new:1']), nodes: ['host', 'host-2', 'gpu'] },
    ]);
    expect(JSON.stringify(images)).not.toContain('old:1');
    await served('http://localhost/', ['hi gpu', 'hi host', 'hi host-2']);

    expect(await host.refusal('skiff node stop host')).toContain('is the first node');
    expect(await host.refusal('skiff node remove gpu typo')).toContain('The nodes are: host, host-2, gpu.');
    expect(await host.refusal('skiff node add gpu')).toContain('exists already');
    expect(await host.refusal('skiff up --nodes 2')).toContain('skiff help node remove');
    expect(await host.refusal('skiff down --data-dir /var/lib/skiff/nodes/gpu')).toContain('belongs to a node');
    await host.sh('skiff node remove gpu');
    expect(await host.sh('kubectl get nodes -o name; ls /var/lib/skiff/nodes')).toBe('node/host\nnode/host-2\nhost-2');
    await host.sh('skiff reset --yes');
    expect(await host.kernelState()).toBe(before);
    expect(await host.sh('ls -A /var/lib')).toBe('');
  });

  it('takes a partitioned node out of Services, and back in when it is healed', async () => {
    await startWeb('--nodes 2');
    await host.sh('skiff node partition host-2');
    await eventually(async () => expect(await host.sh('skiff node list')).toMatch(/host-2 +partitioned +NotReady/), {
      withinMs: 90_000,
    });
    await served('http://localhost/', ['hi host']);
    await host.sh('skiff node heal host-2; kubectl wait node/host-2 --for=condition=Ready --timeout=10s');
    await served('http://localhost/', ['hi host', 'hi host-2']);
  });

  it('comes back whole after down, after a power cut, and at boot under systemd', async () => {
    const whole = async () => {
      await served('http://localhost:30080/', ['hi host', 'hi host-2', 'hi host-3']);
      await eventually(() => host.sh('skiff status'));
    };
    await host.sh('echo "nodes: 3" >skiff.yaml');
    await startWeb('--config skiff.yaml');
    await host.sh('skiff down; skiff up');
    await whole();
    await host.reboot();
    await host.sh('skiff up');
    await whole();

    await host.sh(`${systemd}; skiff service install`);
    await host.sh('systemd-analyze verify /etc/systemd/system/skiff*.service');
    await host.reboot();
    await host.sh(
      `${systemd}; for unit in $(ls /etc/systemd/system/multi-user.target.wants | grep skiff); do systemctl start $unit; done`,
    );
    await whole();
    const units = 'ls /etc/systemd/system | grep -c skiff || true';
    expect(await host.sh(`skiff node add late >/dev/null; ${units}`)).toBe('5');
    expect(await host.sh(`skiff node remove late >/dev/null; ${units}`)).toBe('4');
    await host.sh('skiff service uninstall');
    expect(await host.sh(units)).toBe('0');
    await whole();
    await host.sh('skiff down');
    expect(await host.kernelState()).toBe(before);
  });

  it("restores a worker node's volume from a backup", async () => {
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
    const container = {
      name: 'c',
      image: busyboxImageName,
      command: ['sleep', '9999'],
      volumeMounts: [{ name: 'v', mountPath: '/v' }],
    };
    const pod = {
      nodeSelector: { 'kubernetes.io/hostname': 'host-2' },
      containers: [container],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
    };
    const objects = [
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec: claim },
      { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: pod },
    ];
    await host.sh(
      'skiff up --nodes 2; skiff image load busybox.tar; kubectl apply -f -',
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }),
    );
    await host.sh(
      'kubectl wait pod/db --for=condition=Ready --timeout=100s; kubectl exec db -- sh -c "echo kept >/v/file"',
    );
    await host.sh('skiff backup --volumes backup.tar.gz; skiff reset --yes');
    await host.sh(
      'skiff restore backup.tar.gz --name copy; skiff up --name copy; skiff image load --name copy busybox.tar',
    );
    await eventually(async () => expect(await host.sh('kubectl exec db -- cat /v/file')).toBe('kept'), {
      withinMs: 90_000,
    });
  });

  it("pulls on every node from a registry on the host's loopback, with a fixed --node-ip", async () => {
    const config = { version: '0.1', storage: { inmemory: {} }, http: { addr: '127.0.0.1:5000' } };
    await host.sh('cat >registry.yml', JSON.stringify(config));
    host.spawn('exec docker-registry serve registry.yml >/dev/null 2>&1');
    await eventually(() =>
      host.sh('skopeo copy -q --dest-tls-verify=false oci-archive:busybox.tar docker://127.0.0.1:5000/web:1'),
    );
    const web = webOnEveryNode('hi').replace(busyboxImageName, 'localhost:5000/web:1').replace('Never', 'Always');
    await host.sh(`skiff up --nodes 2 --node-ip 192.168.77.2 --insecure-registry localhost:5000; ${applyAndWait}`, web);
    await served('http://192.168.77.2/', ['hi host', 'hi host-2'], 'nsenter --net=/run/netns/router');
    await served('http://10.200.0.2/', ['hi host', 'hi host-2'], 'skiff node exec host-2 --');
  });

  it('stops the workers of a cluster whose data directory was deleted', async () => {
    // The previous value of ip_forward is saved in that directory.
    await host.sh('echo 1 >/proc/sys/net/ipv4/ip_forward');
    before = await host.kernelState();
    await startWeb('--nodes 2');
    await host.sh('rm -rf /var/lib/skiff 2>/dev/null || true; skiff down');
    expect(await host.kernelState()).toBe(before);
  });

  it("joins another machine with the server's ranges, and refuses other ones", async () => {
    await host.sh('skiff up --cluster-cidr 10.50.0.0/16 --service-cluster-ip-range 10.60.0.0/16');
    const command = /skiff agent .* --ca-cert-hash \S+/.exec(await host.sh('skiff token create'))?.[0];
    const agent = `nsenter --net=/run/netns/router ${command} --data-dir joined --node-name remote --node-ip 192.168.77.1`;
    expect(await host.refusal(`${agent} --cluster-cidr 10.244.0.0/16`)).toContain(
      "conflicts with the cluster's 10.50.0.0/16",
    );
    host.spawn(`${agent} 2>/dev/null`);
    await eventually(async () =>
      expect(await host.sh('nsenter --net=/run/netns/router skiff status --data-dir joined')).toContain(
        'pods 10.50.0.0/16, Services 10.60.0.0/16',
      ),
    );
    expect(await host.refusal('skiff node add')).toContain(
      "Pods on remote cannot reach those on this machine's workers",
    );
  });

  it('gives clusters that start at once their own ports, ranges and host ports', async () => {
    await host.sh('skiff up & a=$!; skiff up --name b & b=$!; skiff up --name c --nodes 2; wait $a; wait $b');
    const settings = await host.sh(
      'cat /var/lib/skiff*/cluster.json | grep -E "securePort|Cidr|Range" | cut -d: -f2 | tr -d ,',
    );
    expect(new Set(settings.split('\n')).size).toBe(11);
    const deploy = (name: string, context: string) =>
      host.sh(
        `skiff image load --name ${name} busybox.tar; kubectl config use-context ${context}; ${applyAndWait}`,
        webOnEveryNode(name, { hostPort: 8888 }),
      );
    await deploy('default', 'skiff');
    await deploy('b', 'skiff-b');
    const [b] = JSON.parse(await host.sh('skiff node list --name b -o json'));
    for (const port of [80, 30080, 8888]) {
      await served(`http://${b.addresses[0]}:${port}/`, ['b host']);
      await served(`http://192.168.77.2:${port}/`, ['default host']);
      await served(`http://localhost:${port}/`, ['default host']);
    }
    await host.sh('skiff down; skiff status --name b; skiff status --name c');
    await served('http://localhost:8888/', ['b host']);
    expect(await host.sh('skiff list')).toMatch(/default +stopped .*\nb +running .*\nc +running +2 /);
    await host.sh('for name in b c default; do skiff reset --yes --name $name; done');
    expect(await host.kernelState()).toBe(before);
  });

  it('runs dual stack on every node', async () => {
    const service = { ipFamilyPolicy: 'RequireDualStack' };
    await startWeb('--nodes 3 --cluster-cidr 10.244.0.0/16,fd00:10:244::/56', webOnEveryNode('hi', { service }));
    expect(await host.sh('skiff node list')).toMatch(/host-3 +running +Ready +10\.200\.0\.3,fd00:10:200::3/);
    const all = ['hi host', 'hi host-2', 'hi host-3'];
    const clusterIP = await host.sh('kubectl get service web -o "jsonpath={.spec.clusterIPs[1]}"');
    for (const via of ['', 'skiff node exec host-2 --']) {
      await served(`http://[${clusterIP}]/`, all, via);
      await served('http://[fd00:10:200::3]:30080/', all, via);
    }
    await host.sh('skiff down');
    expect(await host.kernelState()).toBe(before);
  });
});
