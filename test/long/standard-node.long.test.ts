import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { unpackContainerd } from '../support/hosts/programs/containerd-packages.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { releases, whyNoContainers, whyNoKubectl, whyNoProgram, whyNoRelease } from '../support/hosts/requirements.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { echoPod, echoService, list } from '../support/hosts/workloads/network-pods.ts';
import { withHostMounts } from '../support/hosts/workloads/node-agent.ts';
import { chainPlugin, containerHost, daemonSet, nodeAgent, runPod } from './standard-node.ts';

const skip = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('apt-get', 'docker-registry', 'skopeo');
const patiently = { timeout: 60_000, interval: 300 };

/**
 * Installs a network as Calico's and Cilium's DaemonSets do: a plugin, its configuration, and state that the plugin reads
 * at a fixed path. Pod ranges are 10.244.N.0/24 behind 10.200.0.N.
 */
const installNetwork = `n=\${IP##*.}; echo 10.244.$n.0/24 >/var/lib/calico/range
for peer in 1 2 3; do [ $peer = $n ] || ip route replace 10.244.$peer.0/24 via 10.200.0.$peer; done
cat >/opt/cni/bin/.routed <<'END'
#!/bin/sh
sed "s,RANGE,$(cat /var/lib/calico/range)," | /usr/lib/cni/ptp
END
chmod +x /opt/cni/bin/.routed; mv /opt/cni/bin/.routed /opt/cni/bin/routed
echo '{"cniVersion": "1.0.0", "name": "routed", "plugins": [{"type": "routed",
  "ipam": {"type": "host-local", "ranges": [[{"subnet": "RANGE"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}' >/etc/cni/net.d/.new
mv /etc/cni/net.d/.new /etc/cni/net.d/10-routed.conflist; exec sleep 9999`;

const networkDaemonSet = daemonSet('network', {
  hostNetwork: true,
  tolerations: [{ operator: 'Exists' }],
  ...withHostMounts(
    {
      command: ['sh', '-ec', installNetwork],
      env: [{ name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } }],
      securityContext: { privileged: true },
    },
    ['/opt/cni/bin', '/etc/cni/net.d', '/var/lib/calico'].map((path) => [path, path, 'DirectoryOrCreate']),
  ),
});

describe.skipIf(skip)('a standard node', { timeout: 400_000 }, () => {
  let host: PrivateHost;
  const inPod = (pod: string, script: string) => host.sh(`kubectl exec -i ${pod} -- sh -e`, script);
  const containerId = (pod: string) => host.sh(`kubectl get pod ${pod} -o jsonpath={..containerID}`);

  beforeEach(async () => {
    host = await PrivateHost.create();
    await Promise.all([host.sh(containerHost), copyBusybox(host)]);
  });
  afterEach(() => host.remove());

  test("keeps a chain and the registry's images across down and up, beside a second cluster", async () => {
    await host.sh('skiff up --name b --registry; skiff image load --name b busybox.tar');
    await runPod(host, nodeAgent('other', 'host'));
    await host.sh('skiff up --registry; skiff image load busybox.tar');
    await host.sh('skopeo copy -q --dest-tls-verify=false oci-archive:busybox.tar docker://localhost:5001/app');
    await runPod(host, nodeAgent('agent', 'host'));
    await inPod('agent', chainPlugin);
    expect(await inPod('agent', 'ls /var/log/containers')).toMatch(/^agent_default_main-[0-9a-f]{64}\.log$/);
    await host.sh('skiff down');
    const other = await inPod('--context skiff-b other', 'cat /var/log/containers/*; cat /etc/cni/net.d/*');
    expect(other).toContain('other-line');
    expect(other).not.toMatch(/agent-line|mesh/);

    await host.sh('skiff up');
    await expect.poll(() => inPod('agent', 'cat /run/istio-cni/calls'), patiently).toContain('from-installer');
    await expect.poll(() => inPod('agent', 'ls /var/log/containers | wc -l'), patiently).toBe('1');
    await host.sh(`kubectl run pulled --image=localhost:5001/app --restart=Never --command true
      kubectl wait pod/pulled --for=jsonpath={.status.phase}=Succeeded --timeout=60s; kubectl delete pod pulled`);
    await expect.poll(() => inPod('agent', 'ls /var/log/containers | wc -l'), patiently).toBe('1');
    expect(await host.sh('ps -C docker-registry -o user=')).toBe('nobody\nnobody');
    await host.sh('kill -KILL $(ps -C docker-registry -o pid=)');
    await expect.poll(() => host.sh('skiff status'), patiently).toContain('listening on localhost:5001');

    await host.sh('skiff reset --yes; skiff reset --yes --name b');
    expect(await host.sh('ls -A /var/log; ls -A /opt; ls -d /etc/cni /var/lib/skiff* 2>/dev/null || true')).toBe(
      'host.log\n/var/lib/skiff.image-cache',
    );
  });

  test("names the remedy for a host's private mounts, and leaves them private", async () => {
    // Without its markers a container passes for a host. Only a new root directory can hide /.dockerenv.
    await host.sh(`rm /run/.containerenv; mkdir root; mount -t tmpfs tmpfs root; mkdir root/old
      for entry in /*; do
        if [ -L "$entry" ]; then cp -P "$entry" root; elif [ -d "$entry" ]; then mkdir "root$entry"; mount --rbind "$entry" "root$entry"; fi
      done
      pivot_root root root/old; umount --lazy /old`);
    await host.sh('skiff up; skiff image load busybox.tar');
    expect(await host.sh('skiff status')).toMatch(/! mounts .*\n.*mount --make-rshared \//);
    await host.sh('kubectl apply -f -', JSON.stringify(nodeAgent('agent', 'host')));
    await expect.poll(() => host.sh('kubectl get pod agent -o yaml'), patiently).toContain('make-rshared');
    expect(await host.sh('findmnt -no PROPAGATION /')).toBe('private');
    await host.sh('mount --make-rshared /; kubectl wait --for=condition=Ready pod/agent --timeout=60s');
    expect(await host.sh('skiff status')).not.toContain('mounts');
  });

  test('a DaemonSet replaces the pod network of three nodes', async () => {
    await host.sh(`test ! -e /opt/cni/bin/loopback
      skiff up --nodes 3 --disable pod-network,network-policy; skiff image load busybox.tar`);
    const pods = [echoPod('a', 'host'), echoPod('b', 'host-2'), echoPod('c', 'host-3')];
    await host.sh('kubectl apply -f -', JSON.stringify(list(networkDaemonSet, ...pods, echoService('echo'))));
    await host.sh('kubectl wait --for=condition=Ready pod/a pod/b pod/c --timeout=120s');
    expect(await host.sh("kubectl get pod a b c -o jsonpath='{.items[*].status.podIP}'")).toMatch(
      /^10\.244\.1\.\d+ 10\.244\.2\.\d+ 10\.244\.3\.\d+$/,
    );
    const ask =
      'for i in $(seq 30); do timeout 2 wget -qO- http://echo/cgi-bin/who || break; done | cut -d" " -f1 | sort -u';
    await expect.poll(() => inPod('c', ask), patiently).toBe('a\nb\nc');
    await host.sh('skiff status; cmp /usr/lib/cni/loopback /opt/cni/bin/loopback');
    await host.sh('skiff reset --yes; test ! -e /var/lib/skiff');
    expect(await host.sh('ls -A /opt/cni/bin')).not.toMatch(/loopback|host-local|skiff/);
  });

  test.each([
    ['1.6', 'bookworm', 'io.containerd.grpc.v1.cri'],
    ['1.7', 'trixie', 'io.containerd.grpc.v1.cri'],
    ['2', 'forky', 'io.containerd.cri.v1.runtime'],
  ])('containerd %s takes drop-ins while pods run', async (version, suite, plugin) => {
    const skiff = `PATH=${unpackContainerd(suite, join(host.dir, 'containerd'))}:$PATH skiff`;
    const dropIn = (text: string) => host.sh('cat >/var/lib/skiff/containerd/conf.d/50-test.toml', text);
    const status = async () => (await host.attempt(`${skiff} status`)).stdout;
    await host.sh(`${skiff} up --nodes 2; ${skiff} image load busybox.tar`);
    const agent = nodeAgent('agent', 'host-2');
    await runPod(host, agent);
    const before = await containerId('agent');
    expect(await inPod('agent', 'grep -c " /run/netns/cni-.* nsfs" /proc/mounts')).toBe('1');

    await dropIn(`[plugins."${plugin}"]
enable_unprivileged_ports = false
[plugins."${plugin}".containerd.runtimes.second]
runtime_type = "io.containerd.runc.v2"`);
    const handlers = () => host.sh("kubectl get node host-2 -o jsonpath='{.status.runtimeHandlers[*].name}'");
    await expect.poll(handlers, patiently).toContain('second');
    const runtimeClass = {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'second' },
      handler: 'second',
    };
    await host.sh('kubectl apply -f -', JSON.stringify(runtimeClass));
    const spec = withHostMounts({ command: ['sleep', '9999'] }, [['/var/run/nri', '/nri', 'Directory']]);
    const second = {
      ...agent,
      metadata: { name: 'second' },
      spec: { ...spec, nodeName: 'host-2', runtimeClassName: 'second' },
    };
    await runPod(host, second);
    expect(await inPod('second', 'cat /proc/sys/net/ipv4/ip_unprivileged_port_start')).toBe('1024');
    expect(await inPod('second', 'find /nri -type s')).toBe(version === '1.6' ? '' : '/nri/nri.sock');

    for (const [text, problem] of [
      [
        `[plugins."${plugin}"]\nmisspelled = true`,
        /50-test.toml: the installed containerd has no setting .*misspelled/,
      ],
      [`[plugins."${plugin}"]\nenable_selinux = [1]`, /50-test.toml: .*(Can't convert|cannot decode)/],
      ['[plugins."io.containerd.missing.v1.x"]\na = 1', /has no setting .*missing/],
    ] as const) {
      await dropIn(text);
      await expect.poll(status, patiently).toMatch(problem);
    }
    expect(await handlers()).toContain('second');
    expect(await containerId('agent')).toBe(before);
    expect(await host.sh('kubectl get events -A')).not.toContain('ContainerRuntimeExited');
    expect((await host.attempt(`${skiff} down`)).stderr).not.toMatch(/killing/);
    expect((await host.attempt(`${skiff} up`)).stderr).toContain('50-test.toml');
  });

  test.skipIf(whyNoRelease()).each(releases)(
    'pods of release $commit keep running, and get log links',
    async ({ commit }) => {
      const old = await releaseCommand(commit);
      await host.sh(`${old} up; ${old} image load busybox.tar`);
      await expect.poll(() => runPod(host, echoPod('a', 'host')), patiently).toContain('condition met');
      const before = await containerId('a');
      await host.sh('skiff up');
      await runPod(host, nodeAgent('agent', 'host'));
      const address = await host.sh('kubectl get pod a -o jsonpath={.status.podIP}');
      expect(
        await inPod('agent', `cat /var/log/containers/a_default_echo-*; wget -qO- ${address}:8080/cgi-bin/who`),
      ).toMatch(/^a /);
      expect(await containerId('a')).toBe(before);
      expect(await host.sh('kubectl get nodes')).toContain('control-plane');
      await host.sh('kubectl delete pod a --timeout=60s; skiff reset --yes; test ! -e /var/lib/skiff');
    },
  );
});
