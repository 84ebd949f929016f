import { type Cluster, WITNESS_HOST_PORT } from '../cluster.ts';
import { registries } from '../mocks.ts';
import type { Entries } from '../probe.ts';
import { happens, unique } from '../tools.ts';
import { logLevel } from './general.ts';
import * as switches from './switches.ts';

/** Lets the first node try to pull a new image, and returns its name once that has failed. */
export async function failedPull(cluster: Cluster, registry: string): Promise<string> {
  const name = unique();
  const hasFailed = await cluster.withPod({ nodeName: 'one' }, { image: `${registry}/${name}:1` }, (pod) =>
    happens(async () => /Pull/.test((await pod()).status.containerStatuses?.[0]?.state?.waiting?.reason ?? ''), 60_000),
  );
  if (!hasFailed) throw new Error(`no pull from ${registry} has ended`);
  return name;
}

const pullReachesMock = (registry: string) => async (cluster: Cluster) =>
  cluster.mocks.callsWith(await failedPull(cluster, registry)).length > 0;

export const agent: Readonly<Record<string, Entries>> = {
  'node-name': switches.nodeName('etcd'),
  'node-ip': switches.nodeIp,
  'node-external-ip': {
    value: '203.0.113.7',
    isEffective: async (cluster) => JSON.stringify((await cluster.node()).status.addresses).includes('203.0.113.7'),
  },
  'cluster-cidr': { refused: '--cluster-cidr 10.245.0.0/16' },
  'service-cluster-ip-range': { refused: '--service-cluster-ip-range 10.97.0.0/16' },
  'proxy-healthz-bind-address': {
    value: '0.0.0.0:10777',
    isEffective: (cluster) => cluster.succeeds('curl -sf 127.0.0.1:10777/healthz'),
  },
  'proxy-metrics-bind-address': {
    value: '127.0.0.1:10778',
    isEffective: (cluster) => cluster.succeeds('curl -sf 127.0.0.1:10778/metrics'),
  },
  'host-port-addresses': {
    value: 'node',
    prepare: (cluster) => cluster.sh('ip address add 192.168.1.11/24 dev lan'),
    async isEffective({ lan }) {
      const answers = async (address: string) =>
        (await lan.gateway.attempt(`curl -s -m 1 ${address}:${WITNESS_HOST_PORT}`)).code === 0;
      return (await answers('192.168.1.10')) && !(await answers('192.168.1.11'));
    },
  },
  'localhost-priority': {
    value: '7',
    isEffective: (cluster) =>
      cluster.succeeds('nft --numeric-priority list ruleset | grep "nat hook output priority -91"'),
  },
  'log-level': logLevel('agent'),
  'registry-mirror': {
    value: `127.0.0.1:1=https://${registries.mirror}`,
    needs: { 'insecure-registry': registries.mirror },
    isEffective: pullReachesMock('127.0.0.1:1'),
  },
  'insecure-registry': { value: registries.insecure, isEffective: pullReachesMock(registries.insecure) },
  'node-flag': {
    value: 'one-2:node-labels=pool=second',
    async isEffective(cluster) {
      const [first, second] = await Promise.all([cluster.node(), cluster.node('one-2')]);
      return second.metadata.labels?.pool === 'second' && first.metadata.labels?.pool === undefined;
    },
  },
  'host-path-alias': {
    value: '/run/aliased=/usr/share:ro',
    isEffective: (cluster) =>
      cluster.withPod(
        { nodeName: 'one', restartPolicy: 'Never', volumes: [{ name: 'v', hostPath: { path: '/run/aliased' } }] },
        { command: ['ls', '/v/doc'], volumeMounts: [{ name: 'v', mountPath: '/v' }] },
        async (pod) =>
          (await happens(async () => /Succeeded|Failed/.test((await pod()).status.phase ?? ''), 60_000)) &&
          (await pod()).status.phase === 'Succeeded',
      ),
  },
  'forward-port': {
    value: `127.0.0.1:10780=one-2:${WITNESS_HOST_PORT}`,
    isEffective: async (cluster) =>
      (await cluster.sh('curl -s -m 2 127.0.0.1:10780/hostname || true')).includes('witness-one-2'),
  },
  'registry-ca': { value: `${registries.trusted}=mock-ca.pem`, isEffective: pullReachesMock(registries.trusted) },
};
