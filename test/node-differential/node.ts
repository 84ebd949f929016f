/** A private host with a Skiff server, containerd and one of the two kubelets. Only the kubelet differs between the two. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { certificatesigningrequests } from '../../src/kube/api/certificates/v1.gen.ts';
import { pauseImage } from '../../src/kube/api/contracts/pause-image.ts';
import { nodes } from '../../src/kube/api/core/v1.gen.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { loadKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { loadProto } from '../../src/lib/proto.ts';
import { containerdConfig } from '../../src/node/container-runtime/containerd/config.ts';
import { versionOf } from '../../src/node/container-runtime/containerd/programs.ts';
import { containerdTasksProto } from '../../src/node/container-runtime/cri/schema.ts';
import { hostMachine, packPauseImage } from '../../src/node/container-runtime/pause/image.ts';
import { callUnary, containerdNamespace, openChannel } from '../../src/node/container-runtime/util/grpc.ts';
import { eventually, eventuallyFinds } from '../support/eventually.ts';
import { ForwardedPort } from '../support/hosts/forwarded-port.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { UpstreamNode } from '../support/hosts/upstream-node.ts';
import type { Observation } from './case.ts';
import { startProxy } from './cri-proxy.ts';
import { packImages } from './images.ts';
import { type Machine, readMachine } from './machine.ts';
import { RuntimeRecord } from './runtime-record.ts';

export const MINOR = 34;
export const NODE_NAME = 'host';
export type Kubelet = 'peer' | 'skiff';

export interface TestNode extends AsyncDisposable {
  readonly kubelet: Kubelet;
  readonly client: Client;
  readonly record: RuntimeRecord;
  readonly machine: Machine;
  /** The IDs of the images, which depend on the machine's BusyBox, with their names. */
  readonly images: Observation['aliases'];
  /** Leads to the node's files. */
  readonly root: string;
  /** Sends a signal to the first process of a container or sandbox. */
  signal(id: string, signal: number): Promise<void>;
}

const tasks = loadProto('containerd.services.tasks.v1', containerdTasksProto).service(
  'containerd.services.tasks.v1.Tasks',
);

const SERVER_FLAGS = `--kubernetes-version 1.${MINOR} --disable pod-network,network-policy,proxy,dns,ingress,metrics-server,metrics-history`;

const ociRuntime = () => process.env.OCI_RUNTIME ?? 'runc';

const network = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [{ type: 'ptp', ipam: { type: 'host-local', subnet: '10.244.0.0/16' } }],
};

const sharedConfig = (socket: string) => ({
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  containerRuntimeEndpoint: `unix://${socket}`,
  clusterDNS: ['10.96.0.10'],
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'memory.available': '100Mi' },
  maxPods: 250,
});

/** Without its rate limits the peer drops no event, and with rare statistics it costs half as much. */
const peerConfig = { kubeAPIQPS: 1000, kubeAPIBurst: 1000, eventRecordQPS: 0, registryPullQPS: 0 };
const PEER_FLAGS = '--housekeeping-interval 60s';

export async function startNode(kubelet: Kubelet): Promise<TestNode> {
  await using stack = new AsyncDisposableStack();
  const host = stack.adopt(await PrivateHost.create(), (one) => one.remove());
  stack.defer(() => printLog(host));
  const root = `/proc/${host.initPid}/root`;
  const [socket, runtimeSocket] = [join(host.dir, 'cri.sock'), join(host.dir, 'containerd.sock')];
  const place = { name: NODE_NAME, address: '192.168.77.2', enter: '' };
  const upstream = kubelet === 'peer' ? await UpstreamNode.prepare(host, place) : undefined;
  // crun refuses a host that has both versions of cgroups. It still writes there, which must not reach the real host.
  await host.sh(`if mountpoint -q /sys/fs/cgroup/unified; then
      umount /sys/fs/cgroup/unified; mount -t tmpfs tmpfs /sys/fs/cgroup/unified
    fi
    mount -t tmpfs tmpfs /dev/shm; mount --make-rshared /var/lib
    printf 'nameserver 192.168.77.1\nsearch a.example b.example.\noptions edns0 timeout:2\n' >/etc/resolv.conf
    printf '127.0.0.1 localhost\n192.0.2.9 nas\n' >/etc/hosts`);
  const images = await packImages();
  await startContainerd(
    host,
    runtimeSocket,
    images.map(({ archive }) => archive),
  );
  const record = new RuntimeRecord(root);
  stack.use(await startProxy(socket, runtimeSocket, (path) => record.tapOf(path)));
  const channel = stack.adopt(openChannel(runtimeSocket), (one) => one.close());

  if (upstream) await host.sh(`setsid skiff server ${SERVER_FLAGS} >server.log 2>&1 &`);
  else {
    writeFileSync(join(host.dir, 'kubelet.json'), JSON.stringify(sharedConfig(socket)));
    await host.sh(
      `skiff up ${SERVER_FLAGS} --kubelet-config kubelet.json; ln -s /var/lib/skiff/logs/agent.log kubelet.log`,
    );
  }
  const port = stack.adopt(await ForwardedPort.to(host, 6443), (one) => one.close());
  const admin = await eventually(() => loadKubeconfig(join(host.dir, 'lib/skiff/admin.kubeconfig')), {
    withinMs: 180_000,
  });
  const config = { ...admin, server: `https://127.0.0.1:${port.port}` };
  const client = stack.adopt(createHttpClient({ config, userAgent: 'test', clock: realClock }), (one) => one.close());
  await eventually(() => client.raw('/readyz'));
  if (upstream) {
    await upstream.startKubelet({ ...sharedConfig(socket), ...peerConfig }, PEER_FLAGS);
    // The server does not approve a certificate for its own address by itself.
    await eventually(() => approveServingCertificate(client));
  }
  await eventuallyFinds('the node', async () => {
    const { status } = await client.resource(nodes).get('', NODE_NAME);
    await client.raw(`/api/v1/nodes/${NODE_NAME}/proxy/healthz`);
    return status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  });
  const parts = stack.move();
  return {
    kubelet,
    client,
    record,
    root,
    machine: readMachine(host.initPid, ociRuntime()),
    images: images.map(({ id, name }) => [id, `ID(${name})`]),
    signal: (containerId, signal) =>
      callUnary(channel, tasks, 'Kill', { containerId, signal }, 60_000, containerdNamespace()),
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** With the configuration that Skiff gives its own containerd. */
async function startContainerd(host: PrivateHost, socket: string, images: readonly Buffer[]): Promise<void> {
  const config = containerdConfig({
    version: await versionOf('containerd'),
    root: '/run/runtime/root',
    state: '/run/runtime/state',
    socket,
    runtimes: { runc: { binary: ociRuntime() } },
    seLinux: false,
    cniBinDir: '/usr/lib/cni',
    cniConfDir: '/run/runtime/cni',
    cdiDir: '/run/runtime/cdi',
    nriDir: '/run/runtime/nri',
    sandboxImage: pauseImage,
    snapshotter: 'overlayfs',
    registryDirs: [],
    mayLowerOomScores: false,
    systemdCgroup: false,
  });
  writeFileSync(join(host.dir, 'containerd.toml'), config);
  for (const [i, image] of [await packPauseImage(hostMachine()), ...images].entries())
    writeFileSync(join(host.dir, `image-${i}.tar`), image);
  // Its own IPC namespace is the one that pods with hostIPC get.
  await host.sh(
    `mkdir -p /run/runtime/cni; cat >/run/runtime/cni/10-pods.conflist
    setsid unshare --ipc containerd --config containerd.toml --log-level error >containerd.log 2>&1 &
    until [ -S ${socket} ]; do kill -0 $!; sleep 0.1; done
    for image in image-*.tar; do ctr --connect-timeout 60s -a ${socket} -n k8s.io images import $image; done`,
    JSON.stringify(network),
  );
}

async function approveServingCertificate(client: Client): Promise<void> {
  const requests = client.resource(certificatesigningrequests);
  const [request] = (await requests.list('', { fieldSelector: 'spec.signerName=kubernetes.io/kubelet-serving' })).items;
  if (!request) throw new Error('the kubelet has not asked for a serving certificate');
  const status = { conditions: [{ type: 'Approved', status: 'True' }] };
  await requests.updateSubresource('', request.metadata.name, 'approval', { ...request, status });
}

async function printLog(host: PrivateHost): Promise<void> {
  const lines = Number(process.env.KUBELET_LOG_LINES ?? 0);
  if (lines > 0) console.error((await host.attempt(`tail -n ${lines} *.log`)).stdout);
}
