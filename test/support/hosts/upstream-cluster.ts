import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PrivateHost } from './private-host.ts';
import { peerDir, whyNoPeer } from './requirements.ts';
import { UpstreamNode } from './upstream-node.ts';

export const whyNoUpstreamCluster = (): string | undefined =>
  whyNoPeer('etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet');

const SERVER = 'https://192.168.77.1:6443';

/**
 * A cluster of Kubernetes' own programs, with the one node "upstream" and k3s' address ranges, on the router of a private
 * host. Its administrator's kubeconfig is upstream.kubeconfig in the host's directory. Call it before `skiff up`.
 */
export async function startUpstreamCluster(host: PrivateHost): Promise<void> {
  const node = await UpstreamNode.prepare(host);
  const kubeconfig = {
    clusters: [{ name: 'old', cluster: { server: SERVER, 'certificate-authority': join(host.dir, 'upstream.crt') } }],
    users: [{ name: 'old', user: { 'client-certificate': 'admin.crt', 'client-key': 'admin.key' } }],
    contexts: [{ name: 'old', context: { cluster: 'old', user: 'old' } }],
    'current-context': 'old',
  };
  writeFileSync(join(host.dir, 'upstream.kubeconfig'), JSON.stringify(kubeconfig));
  const certificate = 'openssl req -x509 -newkey rsa:2048 -nodes -days 2';
  await host.sh(`${certificate} -subj /CN=upstream -addext subjectAltName=IP:${node.address} -keyout upstream.key -out upstream.crt
    ${certificate} -subj /O=system:masters/CN=admin -keyout admin.key -out admin.crt`);
  const start = (name: string, flags: string) =>
    host.sh(`setsid ${node.enter} ${peerDir()}/${name} ${flags} >${name}.log 2>&1 &`);
  await start('etcd', '--data-dir upstream-etcd --unsafe-no-fsync');
  await start(
    'kube-apiserver',
    `--etcd-servers=http://127.0.0.1:2379 --bind-address=${node.address} --advertise-address=${node.address} \
      --tls-cert-file=upstream.crt --tls-private-key-file=upstream.key --client-ca-file=admin.crt --authorization-mode=Node,RBAC \
      --kubelet-client-certificate=admin.crt --kubelet-client-key=admin.key --kubelet-preferred-address-types=InternalIP \
      --service-cluster-ip-range=10.43.0.0/16 --service-account-issuer=https://kubernetes.default.svc \
      --service-account-key-file=upstream.key --service-account-signing-key-file=upstream.key`,
  );
  const kubectl = 'kubectl --kubeconfig upstream.kubeconfig';
  await host.sh(`timeout 120 sh -c 'until ${kubectl} get --raw /readyz; do sleep 0.5; done'`);
  const client = '--kubeconfig=upstream.kubeconfig --secure-port=0 --leader-elect=false';
  await start(
    'kube-controller-manager',
    `${client} --use-service-account-credentials --service-account-private-key-file=upstream.key --root-ca-file=upstream.crt \
      --flex-volume-plugin-dir=/var/lib/upstream/plugins`,
  );
  await start('kube-scheduler', client);
  await node.serve({
    kubelet: join(peerDir(), 'kubelet'),
    kubeconfig: 'upstream.kubeconfig',
    clientCa: join(host.dir, 'admin.crt'),
    podRange: '10.42.0.0/24',
  });
  await host.sh(
    `timeout 120 sh -c 'until ${kubectl} wait --for=condition=Ready node/${node.name}; do sleep 0.5; done'`,
  );
}
