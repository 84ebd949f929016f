// ClusterConfiguration and KubeProxyConfiguration, as settings of the server and the agent.

import { posix } from 'node:path';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import { Config } from '../../../machine/config/config.ts';
import { formatFlags } from '../../../machine/config/flags.ts';
import { findSetting } from '../../../machine/config/table.ts';
import { asList, asMapping, type Draft, type Handler, handled, type Mapping, typeMeta } from './draft.ts';
import { planFeatures, splitList } from './features.ts';
import type { NodeMounts } from './mounts.ts';

/** kube-apiserver's flags that decide where a cluster is and what it stores. */
const isSkiffsOwn = (name: string) => /^(etcd-|secure-port$|advertise-address$|service-cluster-ip-range$)/.test(name);
/** Files repeat these beside service-account-issuer. The server uses its own key without being told. */
const KUBEADM_KEYS = /^\/etc\/kubernetes\/pki\/sa\.(key|pub)$/;

/** Flags for a component's own port. */
const SERVING = /^((bind-)?address|(secure-)?port|tls-(min-version|cipher-suites)|authorization-always-allow-paths)$/;

const logging = (draft: Draft) => ({
  v: draft.noEffect('Skiff has its own log levels'),
  profiling: draft.noEffect("this component runs in Skiff's server, so the API server's flag covers it"),
  'feature-gates': ((value, path) => planFeatures(draft, 'featureGates', splitList(value), path)) satisfies Handler,
});

/** A handler that passes a component's flag to the server, with its paths as the host has them. */
function serverFlag(draft: Draft, name: string, component: unknown, mounts: NodeMounts): Handler {
  const volumes = asList(asMapping(component).extraVolumes).map(asMapping);
  const onNode = (path: string) => {
    const volume = volumes.findLast(({ mountPath }) => isWithin(posix.resolve('/', String(mountPath)), path));
    return volume ? posix.join(String(volume.hostPath), posix.relative(String(volume.mountPath), path)) : path;
  };
  return (value, path) => {
    const given = String(value);
    if (KUBEADM_KEYS.test(given) && !mounts.onHost(given)) return;
    const config = new Config([{ name, text: given }]).mapPaths((file) => {
      const found = mounts.onHost(onNode(posix.resolve('/', file)));
      if (found !== undefined) return found;
      const own = draft.machine.resolvePath(`${draft.machine.filesDir}/${posix.basename(file)}`);
      if (findSetting('server', name)?.type.names === 'output') draft.warn(path, `the file is ${own}`);
      else draft.refuse(path, `no extraMounts entry of the first control-plane node holds ${file}`);
      return own;
    });
    for (const flag of formatFlags(config)) draft.flag('server-flag', flag);
  };
}

function apiServer(draft: Draft, mounts: NodeMounts): Handler {
  const ownRoutes = draft.noEffect('the API server finds nodes and pods by itself');
  return (component, path) =>
    draft.each(component, path, {
      certSANs(names) {
        for (const name of asList(names)) draft.flag('tls-san', String(name));
      },
      extraVolumes: handled,
      timeoutForControlPlane: draft.noEffect('Skiff waits as long as the start makes progress'),
      extraArgs: draft.section(
        {
          ...logging(draft),
          profiling: serverFlag(draft, 'profiling', component, mounts),
          'runtime-config': (value, at) => planFeatures(draft, 'runtimeConfig', splitList(value), at),
          'bind-address': draft.noEffect('networking.apiServerAddress sets where the API server listens'),
          'kubelet-preferred-address-types': ownRoutes,
          'enable-aggregator-routing': ownRoutes,
          'endpoint-reconciler-type': ownRoutes,
          'allow-privileged': draft.fixed('true'),
        },
        (name) =>
          findSetting('server', name) && !isSkiffsOwn(name) ? serverFlag(draft, name, component, mounts) : undefined,
      ),
    });
}

/** `flags` are the server's names for those that it has. */
function inServer(draft: Draft, mounts: NodeMounts, flags: Readonly<Record<string, string>>): Handler {
  const shared = draft.noEffect("this component runs in Skiff's server, and has its metrics on the API server's port");
  return (component, path) =>
    draft.each(component, path, {
      extraVolumes: handled,
      extraArgs: draft.section(logging(draft), (name) => {
        const own = Object.hasOwn(flags, name) && flags[name];
        if (own) return serverFlag(draft, own, component, mounts);
        if (name === 'allocate-node-cidrs') return draft.fixed('true');
        if (name === 'enable-hostpath-provisioner')
          return draft.noEffect('the default StorageClass provisions volumes');
        if (name.startsWith('node-cidr-mask-size'))
          return draft.noEffect("Skiff chooses the size of each node's range");
        return SERVING.test(name) ? shared : undefined;
      }),
    });
}

/** The ranges in `networking` are left to the caller. */
export function planClusterConfiguration(draft: Draft, document: Mapping, mounts: NodeMounts): void {
  const noImages = draft.noEffect("Skiff's control plane and DNS need no images");
  draft.each(document, 'ClusterConfiguration', {
    ...typeMeta,
    apiServer: apiServer(draft, mounts),
    controllerManager: inServer(draft, mounts, { 'cluster-signing-duration': 'cluster-signing-duration' }),
    scheduler: inServer(draft, mounts, { config: 'scheduler-config' }),
    etcd: draft.section({ local: draft.noEffect('the cluster has no etcd') }),
    networking: draft.section({
      podSubnet: handled,
      serviceSubnet: handled,
      dnsDomain: (domain) => draft.flag('cluster-domain', String(domain)),
    }),
    imageRepository: noImages,
    dns: draft.section({ imageRepository: noImages, imageTag: noImages }),
    clusterName: draft.noEffect('there is no kubeadm-config ConfigMap'),
  });
}

export function planProxyMode(draft: Draft, mode: unknown, path: string): void {
  if (mode === 'none') draft.flag('disable', 'proxy');
  else if (mode && mode !== 'nftables') draft.warn(path, `Services work, but through nftables and not ${mode}`);
}

export function planProxyConfiguration(draft: Draft, document: Mapping): void {
  const address =
    (flag: string): Handler =>
    (value) =>
      void (value && draft.flag('agent-flag', `${flag}=${value}`));
  const tuning = draft.noEffect("Skiff's proxy has no such tuning");
  draft.each(document, 'KubeProxyConfiguration', {
    ...typeMeta,
    mode: (mode, path) => planProxyMode(draft, mode, path),
    metricsBindAddress: address('proxy-metrics-bind-address'),
    healthzBindAddress: address('proxy-healthz-bind-address'),
    conntrack: tuning,
    ipvs: tuning,
    iptables: draft.section({}),
    nftables: draft.section({}),
    clientConnection: tuning,
  });
}
