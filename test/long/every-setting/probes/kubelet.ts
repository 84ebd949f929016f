import { isConditionTrue } from '../../../../src/kube/api/machinery/conditions.ts';
import { quantityMillis } from '../../../../src/kube/schema/scalars/quantity.ts';
import { eventually } from '../../../support/eventually.ts';
import { type Cluster, PODS, podWith } from '../cluster.ts';
import type { Entries, Probe } from '../probe.ts';
import { failedPull } from './agent.ts';
import * as switches from './switches.ts';

export const oneCpu = { resources: { limits: { cpu: '1', memory: '32Mi' } } };

const kubeletConfig = (fields: object) => ({
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  ...fields,
});

async function withheld(cluster: Cluster, resource: string): Promise<number> {
  const { capacity, allocatable } = (await cluster.node()).status;
  return (quantityMillis(capacity?.[resource]) - quantityMillis(allocatable?.[resource])) / 1000;
}

/** Each setting withholds another power of two of KiB from pods, so one Node shows them all. */
const withholds = (value: string, kibibytes: number): Probe => ({
  value,
  isEffective: async (cluster) => (((await withheld(cluster, 'memory')) / 1024) & kibibytes) > 0,
});

const softFlags = { 'eviction-soft': 'memory.available<99.9%', 'eviction-soft-grace-period': 'memory.available=24h' };

const pluginFlags = {
  'image-credential-provider-config': 'providers.json',
  'image-credential-provider-bin-dir': 'plugins',
};
const credentialPlugin = (name: keyof typeof pluginFlags): Probe => ({
  value: pluginFlags[name],
  with: pluginFlags,
  prepare(cluster) {
    const provider = {
      name: 'plugin',
      apiVersion: 'credentialprovider.kubelet.k8s.io/v1',
      matchImages: ['127.0.0.1:2'],
      defaultCacheDuration: '0s',
    };
    cluster.write('providers.json', {
      apiVersion: 'kubelet.config.k8s.io/v1',
      kind: 'CredentialProviderConfig',
      providers: [provider],
    });
    cluster.write('plugin.log', '');
    cluster.write('plugins/plugin', `#!/bin/sh\ncat >>${cluster.path('plugin.log')}\n`);
  },
  async isEffective(cluster) {
    const image = await failedPull(cluster, '127.0.0.1:2');
    return cluster.read('plugin.log').includes(image);
  },
});

export const kubelet: Readonly<Record<string, Entries>> = {
  'kubelet-config': [
    {
      value: 'kubelet.json',
      prepare: (cluster) => cluster.write('kubelet.json', kubeletConfig({ healthzPort: 10_779 })),
      isEffective: (cluster) => cluster.succeeds('curl -sf 127.0.0.1:10779/healthz'),
    },
    switches.userNamespaces,
  ],
  'kubelet-config-dir': {
    value: 'kubelet.d',
    prepare: (cluster) => cluster.write('kubelet.d/seccomp.conf', kubeletConfig({ seccompDefault: true })),
    isEffective: async (cluster) => /Seccomp:\s2/.test(await cluster.outputOf('cat /proc/self/status')),
  },
  'node-labels': {
    value: 'disk=ssd',
    isEffective: async (cluster) => (await cluster.node()).metadata.labels?.disk === 'ssd',
  },
  selinux: [{ refused: '--agent-flag selinux=true' }, switches.selinux],
  'image-credential-provider-config': credentialPlugin('image-credential-provider-config'),
  'image-credential-provider-bin-dir': credentialPlugin('image-credential-provider-bin-dir'),
  'register-with-taints': {
    value: 'dedicated=test:PreferNoSchedule',
    group: 'new node',
    isSerial: true,
    async isEffective(cluster) {
      await cluster.sh('skiff node add added');
      const { spec } = await cluster.node('added');
      await cluster.sh('skiff node remove added');
      return spec.taints?.some(({ key }) => key === 'dedicated') === true;
    },
  },
  'max-pods': { value: '77', isEffective: async (cluster) => (await cluster.node()).status.capacity?.pods === '77' },
  'pod-manifest-path': {
    value: 'static',
    prepare: (cluster) => cluster.write('static/pod.json', { apiVersion: 'v1', kind: 'Pod', ...podWith('static') }),
    isEffective: async (cluster) => (await cluster.send(`${PODS}/static-one`)).body.includes('"phase":"Running"'),
  },
  'system-reserved': withholds('memory=1Ki', 1),
  'kube-reserved': withholds('memory=2Ki', 2),
  'eviction-hard': withholds('memory.available<4Ki', 4),
  'reserved-cpus': { value: '0', isEffective: async (cluster) => (await withheld(cluster, 'cpu')) === 1 },
  'cpu-manager-policy': {
    value: 'static',
    store: 'etcd',
    needs: { 'reserved-cpus': '0' },
    prepare: (cluster) => cluster.json(PODS, { body: podWith('pinned', { nodeName: 'one' }, oneCpu) }),
    isEffective: async (cluster) => (await eventually(() => cluster.sh('kubectl exec pinned -- nproc'))) === '1',
  },
  'pod-max-pids': {
    value: '50',
    isEffective: async (cluster) =>
      !(await cluster.outputOf('for i in $(seq 60); do sleep 9 & done; echo forked')).includes('forked'),
  },
  'eviction-soft': {
    value: softFlags['eviction-soft'],
    with: softFlags,
    store: 'etcd',
    isEffective: async (cluster) => isConditionTrue((await cluster.node()).status.conditions, 'MemoryPressure'),
  },
  // Its end would evict the pods that must keep running.
  'eviction-soft-grace-period': {
    value: softFlags['eviction-soft-grace-period'],
    with: softFlags,
    store: 'etcd',
    isEffective: async (cluster) =>
      /"evictionSoftGracePeriod":\{"memory.available":"24h/.test(await cluster.text('/api/v1/nodes/one/proxy/configz')),
  },
  'container-runtime-endpoint': switches.runtimeEndpoint,
  'resolv-conf': {
    value: 'resolv.conf',
    prepare: (cluster) => cluster.write('resolv.conf', 'nameserver 192.168.1.1\nsearch given.test\n'),
    isEffective: async (cluster) => (await cluster.outputOf('cat /etc/resolv.conf')).includes('given.test'),
  },
  'allowed-unsafe-sysctls': {
    value: 'kernel.msg*',
    async isEffective(cluster) {
      const securityContext = { sysctls: [{ name: 'kernel.msgmax', value: '7777' }] };
      return (await cluster.outputOf('cat /proc/sys/kernel/msgmax', { securityContext })).includes('7777');
    },
  },
};
