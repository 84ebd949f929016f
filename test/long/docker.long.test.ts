// Suites that share a host with Docker, the installed package, and the node image that the first of them builds.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { EngineHost } from '../support/hosts/engine-host.ts';
import { engineFiles } from '../support/hosts/programs/engine-files.ts';
import { installTarball, packCurrentBuild } from '../support/hosts/programs/package.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { unmet } from '../support/needs.ts';
import { driverConfigSuite } from './driver-config.suite.ts';
import { driverRestartSuite } from './driver-restart.suite.ts';
import { savedClusterDriverSuite } from './saved-cluster-driver.suite.ts';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl()))('in Docker', () => {
  let dir: string;
  let host: EngineHost;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-docker-'));
    chmodSync(dir, 0o755);
    const command = await installTarball(await packCurrentBuild(dir), join(dir, 'package'));
    host = await EngineHost.create('docker', engineFiles('docker'), command);
  }, 1_200_000);
  afterAll(async () => {
    await host?.machine.remove();
    rmSync(dir, { recursive: true, force: true });
  });

  async function withoutClusters(): Promise<EngineHost> {
    for (const { dataDir } of JSON.parse(await host.sh('skiff list -o json')))
      await host.sh(`skiff reset --yes --timeout=0 --data-dir ${dataDir}`);
    return host;
  }

  describe('the configuration', () => driverConfigSuite(withoutClusters));
  describe('saved clusters', () => savedClusterDriverSuite(withoutClusters));
  describe('restarts', () => driverRestartSuite(withoutClusters));
});
