import type { PrivateHost } from '../support/hosts/private-host.ts';
import { withHostMounts } from '../support/hosts/workloads/node-agent.ts';

/** Makes a PrivateHost a container with private mounts, its own /var/log and no CNI directories. */
export const containerHost = `touch /run/.containerenv; rm -rf /etc/cni
  mount -t tmpfs tmpfs /opt; mount -t tmpfs tmpfs /var/log; echo host-line >/var/log/host.log`;

export const daemonSet = (name: string, spec: object) => ({
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name },
  spec: { selector: { matchLabels: { app: name } }, template: { metadata: { labels: { app: name } }, spec } },
});

const fromHost = { mountPropagation: 'HostToContainer' };

/** A pod with the mounts of a log collector, a security agent, node-exporter and a service mesh's CNI installer. */
export const nodeAgent = (name: string, nodeName: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    nodeName,
    ...withHostMounts({ command: ['sh', '-c', `echo ${name}-line; exec sleep 9999`] }, [
      ['/var/log', '/var/log', 'Directory', { readOnly: true }],
      ['/run/containerd/containerd.sock', '/cri.sock', 'Socket'],
      ['/var/run', '/host-run'],
      ['/', '/host', 'Directory', { readOnly: true, ...fromHost }],
      ['/var/run/netns', '/run/netns', 'Directory', fromHost],
      ['/var/run/istio-cni', '/run/istio-cni', 'DirectoryOrCreate'],
      ['/etc/cni/net.d', '/etc/cni/net.d', 'Directory'],
      ['/opt/cni/bin', '/opt/cni/bin', 'Directory'],
    ]),
  },
});

export const runPod = (host: PrivateHost, pod: { readonly metadata: { readonly name: string } }): Promise<string> =>
  host.sh(
    `kubectl apply -f -; kubectl wait --for=condition=Ready pod/${pod.metadata.name} --timeout=60s ||
      { kubectl events --for pod/${pod.metadata.name}; exit 1; }`,
    JSON.stringify(pod),
  );

/** For a shell in `nodeAgent`. The plugin records each ADD in /run/istio-cni/calls. */
export const chainPlugin = `
echo from-installer >/etc/cni/net.d/mesh-kubeconfig
cat >/opt/cni/bin/.mesh <<'END'
#!/bin/sh
[ "$CNI_COMMAND" != ADD ] || echo $(cat /etc/cni/net.d/mesh-kubeconfig) $CNI_NETNS >>/run/istio-cni/calls
exec ${process.execPath} -p 'JSON.stringify(JSON.parse(fs.readFileSync(0)).prevResult ?? {})'
END
chmod +x /opt/cni/bin/.mesh; mv /opt/cni/bin/.mesh /opt/cni/bin/mesh
cd /etc/cni/net.d; cp 10-skiff.conflist /tmp/unchained
sed 's/^  ]/,{"type": "mesh"}]/' 10-skiff.conflist >.new; mv .new 10-skiff.conflist`;
