import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type TestCluster, testCluster } from '../../../test/support/controller-cluster.ts';
import { namespaces } from '../../api/core/v1.gen.ts';
import { createHttpClient } from '../../client/http/http-client.ts';
import { realClock } from '../../utils/async/clock.ts';
import { createLogger } from '../../utils/log.ts';
import { loadNetworkConfig, publishNetworkConfig } from './network-config.ts';

const published = {
  'cluster-cidr': '10.245.0.0/16',
  'service-cluster-ip-range': '10.97.0.0/16',
  'cluster-domain': 'corp.internal',
  disable: 'proxy',
  'pod-routing': 'vxlan',
  'vxlan-port': '8472',
};
let cluster: TestCluster;
let agentDir: string;

beforeEach(async () => {
  cluster = await testCluster();
  await cluster.client.resource(namespaces).create('', { metadata: { name: 'kube-system' } });
  agentDir = mkdtempSync(join(tmpdir(), 'skiff-network-config-'));
});

afterEach(async () => {
  await cluster.stop();
  rmSync(agentDir, { recursive: true });
});

const log = createLogger({ name: 'test', level: 'silent' });
const load = (flags = {}, client = cluster.client) =>
  loadNetworkConfig(flags, { client, paths: { agentDir }, clock: realClock, log });

it("takes the server's latest ranges, and accepts flags that agree with them", async () => {
  await publishNetworkConfig(cluster.client, { ...published, 'cluster-cidr': '10.1.0.0/16' });
  await publishNetworkConfig(cluster.client, published);
  expect(await load()).toMatchObject(published);
  expect(await load({ 'cluster-cidr': '10.245.0.1/16' })).toMatchObject(published);
});

it('refuses a flag that contradicts the server', async () => {
  await publishNetworkConfig(cluster.client, published);
  await expect(load({ 'service-cluster-ip-range': '10.96.0.0/16' })).rejects.toThrow(
    "--service-cluster-ip-range 10.96.0.0/16 conflicts with the cluster's 10.97.0.0/16",
  );
});

it('uses flags and defaults with a server that publishes nothing', async () => {
  expect(await load({ 'cluster-cidr': '10.1.0.0/16' })).toMatchObject({
    'cluster-cidr': '10.1.0.0/16',
    'service-cluster-ip-range': '10.96.0.0/16',
  });
});

it('starts with the last known ranges while the server is down', async () => {
  await publishNetworkConfig(cluster.client, published);
  await load();
  const down = createHttpClient({ config: { server: 'https://127.0.0.1:1' }, userAgent: 'test', clock: realClock });
  expect(await load({}, down)).toMatchObject(published);
  await down.close();
});
