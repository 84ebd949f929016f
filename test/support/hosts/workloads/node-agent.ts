import type { Host } from '../host.ts';
import { busyboxImageName } from './busybox-image.ts';

export type HostMount = readonly [path: string, mountPath: string, type?: string, mount?: object];

/** The fields of a pod's spec for one container with hostPath volumes. */
export function withHostMounts(container: object, mounts: readonly HostMount[]) {
  const volumeMounts = mounts.map(([, mountPath, , mount], i) => ({ name: `v${i}`, mountPath, ...mount }));
  return {
    terminationGracePeriodSeconds: 0,
    containers: [{ name: 'main', image: busyboxImageName, ...container, volumeMounts }],
    volumes: mounts.map(([path, , type], i) => ({ name: `v${i}`, hostPath: { path, type } })),
  };
}

/** A privileged pod with hostPID. It has the node's root directory at /host, and each of `dirs` at its own path. */
export const privilegedPod = (name: string, nodeName: string, dirs: readonly (string | HostMount)[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    nodeName,
    hostPID: true,
    ...withHostMounts(
      { command: ['sh', '-c', `echo ${name}-line; exec sleep 9999`], securityContext: { privileged: true } },
      [
        ['/', '/host', 'Directory', { mountPropagation: 'HostToContainer' }],
        ...dirs.map((dir): HostMount => (typeof dir === 'string' ? [dir, dir, 'DirectoryOrCreate'] : dir)),
      ],
    ),
  },
});

/** A claim of that class, and named after it. */
export const claimOf = (storageClassName: string, name = storageClassName, volumeMode = 'Filesystem') => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { storageClassName, volumeMode, accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '320Mi' } } },
});

/** A pod that appends its name to /CLAIM/file in each of the claims. */
export const podWithClaims = (name: string, node: string, claims: readonly string[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: busyboxImageName,
        command: ['sh', '-c', `for dir in ${claims.join(' ')}; do echo ${name} >>/$dir/file; done; exec sleep 9999`],
        volumeMounts: claims.map((claim) => ({ name: claim, mountPath: `/${claim}` })),
      },
    ],
    volumes: claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
  },
});

interface Manifest {
  readonly kind?: string;
  readonly metadata: { readonly name: string };
}

/** Applies the objects, and waits until the pods among them are ready. */
export function runPods(host: Host, ...items: Manifest[]): Promise<string> {
  const names = items.flatMap(({ kind, metadata }) => (kind === 'Pod' ? `pod/${metadata.name}` : [])).join(' ');
  return host.sh(
    `kubectl apply -f -; kubectl wait --for=condition=Ready ${names} --timeout=120s || { kubectl events --types=Warning; exit 1; }`,
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  );
}

/** A script that reads /CLAIM/file of a pod as Velero's node agent finds it. */
export async function readAsBackupAgent(host: Host, pod: string, claim: string): Promise<string> {
  const uid = await host.sh(`kubectl get pod ${pod} -o jsonpath={.metadata.uid}`);
  const volume = await host.sh(`kubectl get pvc ${claim} -o jsonpath={.spec.volumeName}`);
  const isCsi = (await host.sh(`kubectl get pv ${volume} -o jsonpath={.spec.csi.driver}`)) !== '';
  return `cat /var/lib/kubelet/pods/${uid}/volumes/*/${volume}${isCsi ? '/mount' : ''}/file`;
}
