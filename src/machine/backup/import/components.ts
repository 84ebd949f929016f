// Recognizes the parts of the source cluster itself. Skiff has its own, and two of each would fight.
import { HELM_GROUP } from '../../../kube/api/contracts/helm-charts.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { type ApiObject, hasBuiltInGroup } from '../objects/objects.ts';

/** k3s marks what it applies with the object that it came from. */
const OWNER_KIND = 'objectset.rio.cattle.io/owner-gvk';
const OWNER_NAME = 'objectset.rio.cattle.io/owner-name';

/** The files of https://github.com/k3s-io/k3s/tree/main/manifests, by the names of their Addons. */
const K3S_MANIFESTS: Readonly<Record<string, string>> = {
  ccm: 'k3s',
  'gateway-api-crd': 'k3s',
  rolebindings: 'k3s',
  coredns: 'CoreDNS',
  'local-storage': 'local-path-provisioner',
  traefik: 'Traefik',
  'aggregated-metrics-reader': 'metrics-server',
  'auth-delegator': 'metrics-server',
  'auth-reader': 'metrics-server',
  'metrics-apiservice': 'metrics-server',
  'metrics-server-deployment': 'metrics-server',
  'metrics-server-service': 'metrics-server',
  'resource-reader': 'metrics-server',
};

/** By name, in kube-system or without a namespace. */
const NAMED: readonly (readonly [RegExp, string])[] = [
  [/^(system:)?(coredns|kube-dns|cluster-dns)$/, 'CoreDNS'],
  [/^(system:)?(aggregated-metrics-reader|metrics-server([-:].*)?|v1beta1\.metrics\.k8s\.io)$/, 'metrics-server'],
  [/^system:k3s[-:]|^k3s-(serving|cloud-controller-manager.*|etcd-snapshots?(-.*)?)$/, 'k3s'],
  [/\.node-password\.k3s$|\.k3s\.cattle\.io$|^kube-apiserver-kubelet-admin$|^svclb(-|$)/, 'k3s'],
  [/^helmchart(config)?s\.helm\.cattle\.io$/, 'k3s'],
  [/^kubeadm[-:]|^(kube-proxy|kubelet-config)$/, 'Kubernetes'],
];
/** Calico's operator would create its DaemonSet again. */
const NETWORK_NAMESPACES = ['kube-flannel', 'calico-system', 'tigera-operator'];
/** The service accounts of kube-controller-manager. */
const CONTROLLER_ACCOUNT = /-(controller|collector|publisher|cleaner|signer|binder|autoscaler|provider)$/;

export const isFromK3sManifest = ({ metadata }: ApiObject): boolean =>
  metadata.annotations?.[OWNER_KIND] === 'k3s.cattle.io/v1, Kind=Addon';

export const manifestNameOf = ({ metadata }: ApiObject): string => metadata.annotations?.[OWNER_NAME] ?? '';

/** The name of the component that the object is part of; undefined for the user's objects. */
export function componentOf(object: ApiObject): string | undefined {
  const { kind, apiVersion, metadata } = object;
  const { name, namespace, labels = {}, annotations = {} } = metadata;
  if (['StorageClass', 'Namespace', 'PersistentVolume'].includes(kind)) return undefined;
  if (apiVersion.startsWith('k3s.cattle.io/')) return 'k3s';
  // It would cordon Skiff's nodes to replace a program that they do not have.
  if (
    apiVersion.startsWith('upgrade.cattle.io/') &&
    textAt(object, 'spec', 'upgrade', 'image')?.includes('k3s-upgrade')
  )
    return 'k3s';
  if (annotations[OWNER_KIND] === `${HELM_GROUP}/v1, Kind=HelmChart`) return "k3s' Helm controller";
  if (isFromK3sManifest(object) && Object.hasOwn(K3S_MANIFESTS, manifestNameOf(object)))
    return K3S_MANIFESTS[manifestNameOf(object)];
  if (kind === 'DaemonSet' && installsCni(object)) return `the network plugin ${name}`;
  if (namespace && NETWORK_NAMESPACES.includes(namespace)) return `the network plugin in ${namespace}`;
  if (namespace && namespace !== 'kube-system') return undefined;
  const releases = [
    annotations['meta.helm.sh/release-namespace'] === 'kube-system' && annotations['meta.helm.sh/release-name'],
    labels.owner === 'helm' && labels.name,
    (kind === 'Endpoints' || apiVersion.startsWith(`${HELM_GROUP}/`)) && name,
  ];
  if (releases.some((one) => one === 'traefik' || one === 'traefik-crd')) return 'Traefik';
  // A custom resource that is named after a component, such as its ServiceMonitor, is the user's.
  if (!hasBuiltInGroup(object)) return undefined;
  const named = NAMED.find(([pattern]) => pattern.test(name));
  if (named) return named[1];
  const isBare = Object.keys({ ...labels, ...annotations }).length === 0;
  if (kind === 'ServiceAccount' && isBare && CONTROLLER_ACCOUNT.test(name) && isOfControllerManager(object))
    return 'Kubernetes';
  return undefined;
}

/** A user's account has the manager that created it. */
const isOfControllerManager = ({ metadata }: ApiObject): boolean =>
  (metadata.managedFields ?? []).every(({ manager }) => manager === 'kube-controller-manager' || manager === 'k3s');

function installsCni(daemonSet: ApiObject): boolean {
  if (fieldOf(daemonSet, 'spec', 'template', 'spec', 'hostNetwork') !== true) return false;
  const volumes = fieldOf(daemonSet, 'spec', 'template', 'spec', 'volumes');
  return Array.isArray(volumes) && volumes.some((one) => textAt(one, 'hostPath', 'path')?.includes('/cni/'));
}
