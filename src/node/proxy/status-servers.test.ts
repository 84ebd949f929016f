import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { freePort } from '../../../test/support/free-port.ts';
import { defaultFeatures } from '../../kube/component-base/features.ts';
import { FakeClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { ProxyMetrics } from './metrics.ts';
import { startStatusServers } from './status-servers.ts';

async function occupy() {
  const address = { host: '127.0.0.1', port: await freePort() };
  const server = createServer().listen(address);
  await once(server, 'listening');
  return { address, release: () => once(server.close(), 'close') };
}

test("serves kube-proxy's health and metrics endpoints, and retries ports that are in use", async () => {
  const clock = new FakeClock();
  const [healthz, metrics] = await Promise.all([occupy(), occupy()]);
  const proxy = new ProxyMetrics(['IPv4'], clock);
  proxy.startSync('full')([]);
  let eligible = true;
  const addresses = { healthz: healthz.address, metrics: metrics.address };
  const inspected = () => ({ ...defaultFeatures, flags: () => ({ 'node-name': 'one' }) });
  const servers = startStatusServers(proxy, {
    ...addresses,
    inspected,
    isNodeEligible: () => eligible,
    clock,
    log: silent,
  });
  await expect.poll(() => clock.pending).toBe(2);
  await Promise.all([healthz.release(), metrics.release()]);
  await clock.advance(5000);
  const get = ({ address }: typeof healthz, path: string) => fetch(`http://127.0.0.1:${address.port}${path}`);
  const codes = () =>
    Promise.all(['/healthz', '/livez', '/other'].map(async (path) => (await get(healthz, path)).status));

  await expect.poll(codes).toEqual([200, 200, 404]);
  eligible = false;
  expect(await codes()).toEqual([503, 200, 404]);
  expect(await (await get(healthz, '/healthz')).json()).toMatchObject({ nodeEligible: false, healthy: false });
  expect(await (await get(metrics, '/proxyMode')).text()).toBe('nftables');
  expect(await (await get(metrics, '/flagz')).text()).toMatch(/^\nkube-proxy flagz\n.*\nnode-name=one\n$/);
  expect(await (await get(metrics, '/statusz')).text()).toContain(
    'Paths: /flagz /healthz /metrics /proxyMode /statusz\n',
  );
  expect([(await get(healthz, '/flagz')).status, (await get(metrics, '/debug/pprof/')).status]).toEqual([404, 404]);
  const text = await (await get(metrics, '/metrics')).text();
  expect(text).toContain('kubeproxy_sync_proxy_rules_duration_seconds_count{ip_family="IPv4"} 1');
  expect(text).toContain('kubeproxy_proxy_healthz_total{code="503"} 2');
  servers.stop();
  expect(clock.pending).toBe(0);
});
