/**
 * `npm run bench -- kind DIR [RUNS]`: from nothing to a running pod, with `skiff kind` and with Kubernetes' own programs in DIR.
 * The baseline is not kind. It starts the programs that kubeadm would, but without a node container, static pods, kube-proxy or DNS.
 */
import { PrivateHost } from '../test/support/hosts/private-host.ts';
import { startUpstreamCluster, whyNoUpstreamCluster } from '../test/support/hosts/upstream-cluster.ts';
import { podManifest } from '../test/support/hosts/workloads/image-pods.ts';
import { copyBusybox } from '../test/support/hosts/workloads/multi-node.ts';
import { median, printTable } from './table.ts';

const [binaries = '', runs = '5'] = process.argv.slice(2);
process.env.KUBERNETES_PEER = binaries;
if (whyNoUpstreamCluster() || !(Number(runs) >= 1))
  throw new Error("usage: npm run bench -- kind DIR [RUNS], where DIR has etcd and Kubernetes' servers and kubelet");

/** Retries until the default ServiceAccount exists. */
const runPod = (host: PrivateHost, kubectl: string) =>
  host.sh(
    `cat >pod.json; timeout 120 sh -c 'until ${kubectl} apply -f pod.json; do sleep 0.1; done'
    ${kubectl} wait --for=condition=Ready pod/first --timeout=120s`,
    JSON.stringify(podManifest('first')),
  );

/** `prepare` is not timed. */
async function seconds(start: (host: PrivateHost) => Promise<unknown>, prepare?: (host: PrivateHost) => Promise<void>) {
  const host = await PrivateHost.create();
  try {
    await prepare?.(host);
    const started = performance.now();
    await start(host);
    return (performance.now() - started) / 1000;
  } finally {
    await host.remove();
  }
}

const withSkiff = () =>
  seconds(
    async (host) => {
      await host.sh('skiff kind create cluster; skiff kind load image-archive busybox.tar');
      await runPod(host, 'kubectl');
    },
    async (host) => {
      await copyBusybox(host);
      // Fills the code cache, as any earlier run on a machine has.
      await host.sh('skiff kind create cluster; skiff kind delete cluster');
    },
  );

const withKubernetes = () =>
  seconds(async (host) => {
    await startUpstreamCluster(host);
    await runPod(host, 'kubectl --kubeconfig upstream.kubeconfig');
  });

const [skiff, kubernetes]: [number[], number[]] = [[], []];
for (let run = 0; run < Number(runs); run++) {
  skiff.push(await withSkiff());
  kubernetes.push(await withKubernetes());
}
const [ours, theirs] = [median(skiff), median(kubernetes)];
printTable([
  ['', 'skiff kind', "Kubernetes' programs", 'Times as fast'],
  ['To a running pod', `${ours.toFixed(1)} s`, `${theirs.toFixed(1)} s`, (theirs / ours).toFixed(1)],
]);
