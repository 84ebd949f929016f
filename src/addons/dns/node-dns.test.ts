import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeCluster } from '../../../test/support/proxy-fixtures.ts';
import type { NodeDnsServer } from '../../kube/component-base/addon.ts';
import { realClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { Registry } from '../../lib/metrics.ts';
import { startNodeDns } from './node-dns.ts';

test("a stopping agent's rules go on leading to its DNS port, which the next agent inherits", async () => {
  const runDir = mkdtempSync(join(tmpdir(), 'skiff-node-dns-'));
  onTestFinished(() => rmSync(runDir, { recursive: true }));
  const { informers } = new FakeCluster(realClock);
  const setDnsServer = vi.fn();
  const running = await startNodeDns({
    informers,
    clock: realClock,
    log: silent,
    runDir,
    resolvConf: '/dev/null',
    serviceClusterIpRange: '10.96.0.0/16',
    clusterCidr: '10.244.0.0/16',
    clusterDomain: 'cluster.local',
    setDnsServer,
    metrics: new Registry(),
  });
  const server: NodeDnsServer = setDnsServer.mock.lastCall?.[0];
  const listening = server.listenOn('127.0.53.1');
  informers.start();
  const address = await listening;
  expect(address).toEqual({ address: '127.0.53.1', port: expect.any(Number) });

  const stopped = running.stop();
  expect(await server.listenOn('127.0.53.1')).toEqual(address);
  await stopped;
  expect(await server.listenOn('127.0.53.1')).toEqual(address);
});
