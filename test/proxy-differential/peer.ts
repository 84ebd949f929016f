/** Kubernetes' side: kube-proxy in nftables mode, the CNI portmap plugin, and what a pod network adds to them. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ContainerPort, serviceaccounts } from '../../src/kube/api/core/v1.gen.ts';
import { startApiServer } from '../support/test-api-server.ts';
import { FAMILIES, hosts, ranges } from './addresses.ts';
import type { Implementation } from './implementation.ts';

const PORTMAP = '/usr/lib/cni/portmap';

export async function peer(dir: string, program: string): Promise<Implementation> {
  const settings = { serviceClusterIpRange: ranges.services.join() };
  const { port, plane } = await startApiServer({ settings });
  const client = plane.client('test');
  await client.resource(serviceaccounts).create('default', { metadata: { name: 'default' } });
  for (const f of FAMILIES) {
    const ip = f ? 'ip6' : 'ip';
    execFileSync('ip', ['route', 'add', ranges.remotePods[f], 'via', hosts.remote[f]]);
    const masquerade = `${ip} saddr ${ranges.pods[f]} ${ip} daddr != ${ranges.pods[f]} masquerade`;
    execFileSync('nft', [`table ${ip} pods { chain out { type nat hook postrouting priority 101; ${masquerade}; }; }`]);
  }
  const [kubeconfig, config] = [join(dir, 'kubeconfig'), join(dir, 'config')];
  const cluster = { server: `https://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true };
  writeFileSync(
    kubeconfig,
    JSON.stringify({
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: 'any' } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    }),
  );
  writeFileSync(
    config,
    JSON.stringify({
      apiVersion: 'kubeproxy.config.k8s.io/v1alpha1',
      kind: 'KubeProxyConfiguration',
      mode: 'nftables',
      nftables: { minSyncPeriod: '50ms' },
      clientConnection: { kubeconfig },
      hostnameOverride: 'node',
      clusterCIDR: ranges.pods.join(),
      // The defaults would change limits of the whole machine.
      conntrack: { maxPerCore: 0, tcpEstablishedTimeout: '0s', tcpCloseWaitTimeout: '0s' },
      oomScoreAdj: 0,
    }),
  );
  return {
    client,
    async start() {
      deleteEmptyEndpointChains();
      const child = spawn(program, ['--config', config], { stdio: ['ignore', 'ignore', 'pipe'] });
      child.stderr.on('data', (chunk) => {
        for (const line of String(chunk).match(/^[EF]\d{4} (?!.*Ignoring invalid endpoint port).*/gm) ?? [])
          console.error(`kube-proxy: ${line.slice(0, 400)}`);
      });
      return async () => {
        child.kill('SIGKILL');
        await once(child, 'exit');
      };
    },
    changeHostPorts(before, ports) {
      if (before.length > 0) portmap('DEL', before);
      if (ports.length > 0) portmap('ADD', ports);
    },
  };
}

/**
 * kube-proxy empties the chain of a removed endpoint, and deletes it at a later sync. After a restart, 1.34 takes each
 * chain that exists for complete (epChainSkipUpdate), so an endpoint that has returned gets no DNAT. 1.36 writes them all.
 */
function deleteEmptyEndpointChains(): void {
  const nft = (command: string) => execFileSync('nft', [command], { encoding: 'utf8', maxBuffer: 1 << 26 });
  for (const [, table] of nft('list tables').matchAll(/^table (ip6? kube-proxy)$/gm))
    for (const [, chain] of nft(`list table ${table}`).matchAll(/chain (endpoint-\S+) \{\s*\}/g))
      nft(`delete chain ${table} ${chain}`);
}

/** Calls the plugin as containerd does. */
function portmap(command: 'ADD' | 'DEL', ports: readonly ContainerPort[]): void {
  const cniVersion = '1.0.0';
  const ips = FAMILIES.map((f) => ({ interface: 0, address: `${hosts.a[f]}/${f ? 64 : 24}` }));
  const portMappings = ports.map((port) => ({ ...port, protocol: port.protocol?.toLowerCase() }));
  const prevResult = { cniVersion, interfaces: [{ name: 'eth0', sandbox: 'a' }], ips };
  const input = JSON.stringify({
    cniVersion,
    name: 'pods',
    type: 'portmap',
    runtimeConfig: { portMappings },
    prevResult,
  });
  const cni = { CNI_COMMAND: command, CNI_CONTAINERID: 'a', CNI_NETNS: 'a', CNI_IFNAME: 'eth0', CNI_PATH: '/' };
  execFileSync(PORTMAP, { input, env: { ...process.env, ...cni } });
}
