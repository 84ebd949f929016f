import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pauseImage } from '../../../src/kube/api/contracts/pause-image.ts';
import { hostMachine, packPauseImage } from '../../../src/node/container-runtime/pause/image.ts';
import { eventuallyFinds } from '../eventually.ts';
import type { PrivateHost } from './private-host.ts';
import { peerDir, whyNoPeer } from './requirements.ts';
import { busyboxImage } from './workloads/busybox-image.ts';

export const whyNoUpstreamNode = (): string | undefined => whyNoPeer('kubelet', 'kube-proxy');

const HOST_IP = '192.168.77.2';
const onRouter = { name: 'upstream', address: '192.168.77.1', enter: 'nsenter --net=/run/netns/router' };
const SOCKET = '/run/upstream/containerd.sock';

/** The kubelet insists on these, and they belong to the whole machine: it is shown files with the values instead. */
const kernelSettings = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  authentication: { x509: { clientCAFile: '/var/lib/skiff/pki/ca.crt' } },
  rotateCertificates: true,
  serverTLSBootstrap: true,
  clusterDNS: ['10.96.0.10'],
  clusterDomain: 'cluster.local',
  containerRuntimeEndpoint: `unix://${SOCKET}`,
  podLogsDir: '/var/lib/upstream/logs',
  volumePluginDir: '/var/lib/upstream/plugins',
  protectKernelDefaults: true,
  oomScoreAdj: 0,
  failSwapOn: false,
  failCgroupV1: false,
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'memory.available': '100Mi' },
};

const containerdConfig = `version = 2
root = "/var/lib/upstream/containerd"
state = "/run/upstream"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "${SOCKET}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${pauseImage}"
restrict_oom_score_adj = true
netns_mounts_under_state_dir = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/upstream/cni" }
`;

const cniConfig = (subnet: string) => ({
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [{ type: 'ptp', ipam: { type: 'host-local', subnet, routes: [{ dst: '0.0.0.0/0' }] } }],
});

/**
 * Kubernetes' kubelet and kube-proxy as a second node of the cluster in a private host. They run in the network namespace
 * of the host's router, write kubelet.log and kube-proxy.log in its directory, and end with the host.
 */
export class UpstreamNode {
  readonly name: string;
  readonly address: string;
  /** Runs the command that follows it in the node's network namespace. */
  readonly enter: string;
  readonly #host: PrivateHost;

  private constructor(host: PrivateHost, { name, address, enter }: typeof onRouter) {
    this.name = name;
    this.address = address;
    this.enter = enter;
    this.#host = host;
  }

  /** Call it before `skiff up`. It leaves busybox.tar in the host's directory, for `skiff image load`. */
  static async prepare(host: PrivateHost, place = onRouter): Promise<UpstreamNode> {
    const image = await busyboxImage();
    writeFileSync(join(host.dir, 'busybox.tar'), readFileSync(image));
    rmSync(dirname(image), { recursive: true });
    writeFileSync(join(host.dir, 'pause.tar'), await packPauseImage(hostMachine()));
    for (const [name, value] of Object.entries(kernelSettings))
      await host.sh(`file=$(mktemp -p .); echo ${value} >$file; mount --bind $file /proc/sys/${name}`);
    await host.sh('mount -t tmpfs tmpfs /var/log; mkdir -p /etc/upstream/cni /var/lib/upstream/logs');
    return new UpstreamNode(host, place);
  }

  /** Starts a containerd with the busybox image, and the kubelet. Returns when the node is ready and has routes to Skiff's pods. */
  async join(config: object = {}, moreFlags = ''): Promise<void> {
    const host = this.#host;
    await this.#startContainerd();
    await this.startKubelet(config, moreFlags);
    await host.sh(
      'cat >/etc/upstream/cni/10-pods.conflist',
      JSON.stringify(cniConfig(await this.#podRange(this.name))),
    );
    await host.sh(`ip -n router route add ${await this.#podRange('host')} via ${HOST_IP}
      ip -n router route add default via ${HOST_IP}
      kubectl wait --for=condition=Ready node/${this.name} --timeout=90s`);
  }

  /** Makes it the node of another cluster than Skiff's. */
  async serve(cluster: Readonly<Record<'kubelet' | 'kubeconfig' | 'clientCa' | 'podRange', string>>): Promise<void> {
    const authentication = { x509: { clientCAFile: cluster.clientCa } };
    const config = { ...kubeletConfig, authentication, rotateCertificates: false, serverTLSBootstrap: false };
    writeFileSync(join(this.#host.dir, 'kubelet.json'), JSON.stringify(config));
    await this.#host.sh('cat >/etc/upstream/cni/10-pods.conflist', JSON.stringify(cniConfig(cluster.podRange)));
    await this.#startContainerd();
    await this.#runKubelet(cluster.kubelet, `--kubeconfig ${cluster.kubeconfig}`);
  }

  async #startContainerd(): Promise<void> {
    const host = this.#host;
    writeFileSync(join(host.dir, 'containerd.toml'), containerdConfig);
    await this.#start('containerd', 'containerd --config containerd.toml --log-level warn');
    await host.sh(`timeout 30 sh -c 'until ctr -a ${SOCKET} version; do sleep 0.02; done'`);
    await host.sh(`for image in busybox pause; do ctr -a ${SOCKET} -n k8s.io images import $image.tar; done`);
  }

  /** Starts only the kubelet, with a bootstrap token. `config` replaces fields of its KubeletConfiguration. */
  async startKubelet(config: object = {}, moreFlags = ''): Promise<void> {
    const host = this.#host;
    writeFileSync(join(host.dir, 'kubelet.json'), JSON.stringify({ ...kubeletConfig, ...config }));
    const token = /--token (\S+)/.exec(await host.sh('skiff token create'))?.[1];
    await host.sh(`export KUBECONFIG=bootstrap.kubeconfig
      kubectl config set-cluster skiff --server https://${HOST_IP}:6443 --certificate-authority /var/lib/skiff/pki/ca.crt
      kubectl config set-credentials bootstrap --token ${token}
      kubectl config set-context bootstrap --cluster skiff --user bootstrap
      kubectl config use-context bootstrap`);
    const credentials = '--bootstrap-kubeconfig bootstrap.kubeconfig --kubeconfig $T/kubelet.kubeconfig';
    await this.#runKubelet(`${peerDir()}/kubelet`, `${credentials} ${moreFlags}`);
  }

  async #runKubelet(program: string, flags: string): Promise<void> {
    // Skiff's own node may use the standard directory.
    const directories = '--root-dir /var/lib/upstream/kubelet --cert-dir /var/lib/upstream/pki';
    const identity = `--hostname-override ${this.name} --node-ip ${this.address}`;
    await this.#start('kubelet', `${program} --config kubelet.json ${directories} ${identity} ${flags}`);
  }

  async stopKubelet(): Promise<void> {
    await this.#host.sh('pid=$(cat kubelet.pid); kill $pid; tail --pid=$pid --sleep-interval=0.1 -f /dev/null');
  }

  /** Starts kube-proxy in nftables mode, with the kubelet's credentials. */
  async startProxy(moreFlags = ''): Promise<void> {
    // --conntrack-max-per-core would change a limit of the whole machine.
    const flags = '--proxy-mode=nftables --cluster-cidr=10.244.0.0/16 --conntrack-max-per-core=0 --oom-score-adj=0';
    const identity = `--kubeconfig kubelet.kubeconfig --hostname-override ${this.name}`;
    await this.#start('kube-proxy', `${peerDir()}/kube-proxy ${identity} ${flags} ${moreFlags}`);
  }

  #start(name: string, command: string): Promise<string> {
    return this.#host.sh(`setsid ${this.enter} ${command} >${name}.log 2>&1 & echo $! >${name}.pid`);
  }

  #podRange(node: string): Promise<string> {
    const read = () => this.#host.sh(`kubectl get node ${node} -o jsonpath='{.spec.podCIDR}'`);
    return eventuallyFinds(`the pod range of ${node}`, read, 90_000);
  }
}
