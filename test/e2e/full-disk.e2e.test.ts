import { spawnSync } from 'node:child_process';
import { closeSync, openSync, rmSync, statfsSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { kill, machineParts } from '../support/hosts/machine-parts.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { SHORT_PRESSURE } from '../support/hosts/short-pressure.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { Load } from '../support/hosts/workloads/load.ts';
import { runOnePod, startWeb, webContainers } from '../support/hosts/workloads/web.ts';

const reason = whyNoContainers() ?? whyNoKubectl();

/**
 * After disk pressure a node rejects and evicts ordinary pods for five minutes. These tests use pods that are exempt.
 */
const staying = { priorityClassName: 'system-node-critical', tolerations: [{ operator: 'Exists' }] };

describe.skipIf(reason !== undefined)('a cluster on a full disk', () => {
  let cluster: SkiffCluster;
  let url: string;
  let filler: string;

  beforeAll(async () => {
    cluster = await SkiffCluster.create('disk');
    const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=128m', 'tmpfs', cluster.home], { encoding: 'utf8' });
    if (mounted.status !== 0) throw new Error(`mount: ${mounted.stderr}`);
    filler = join(cluster.home, 'filler');
    const config = join(cluster.home, 'kubelet.yaml');
    writeFileSync(config, SHORT_PRESSURE);
    await cluster.up('--kubelet-config', config);
    url = await startWeb(cluster, staying);
  });

  afterAll(async () => {
    if (!cluster) return;
    rmSync(filler, { force: true });
    await cluster.skiff('reset', '--yes', '--timeout=0');
    spawnSync('umount', ['--lazy', cluster.home]);
    await cluster.remove();
  });

  /** Writes until no block is left. */
  function fillDisk(): void {
    const file = openSync(filler, 'a', 0o600);
    try {
      for (const size of [1 << 20, 1 << 12]) {
        const block = Buffer.alloc(size);
        try {
          for (;;) writeSync(file, block);
        } catch (error) {
          if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
        }
      }
    } finally {
      closeSync(file);
    }
  }

  const freeBlocks = () => statfsSync(cluster.home).bfree;

  it('rejects writes with a clear Status, serves reads, and recovers when space is freed', async () => {
    const containers = await webContainers(cluster);
    const load = Load.start(cluster, 'full', url);
    try {
      await eventually(async () => expect(load.since('acknowledged', 0).length).toBeGreaterThan(100));
      fillDisk();
      await eventually(async () => {
        // This also exhausts the free pages in the store's file.
        if (freeBlocks() > 0) fillDisk();
        expect(load.since('refused', 0).length).toBeGreaterThan(20);
      });
      const refused = load.since('refused', 0);
      expect([...new Set(refused.map((e) => e.status))]).toEqual([500]);
      for (const { message } of refused)
        expect(message).toMatch(/the store cannot write to \S+: no space left on device$/);
      expect(load.since('unknown', 0)).toEqual([]);
      // A small object could still fit in the store's file.
      const big = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'big' }, data: { a: 'x'.repeat(900_000) } };
      const failed = await cluster.tryKubectl(['create', '-f', '-'], JSON.stringify(big));
      expect(failed.stderr).toMatch(
        /^Error from server \(InternalError\): [^\n]*the store cannot write to \S+: no space left on device\n$/,
      );
      expect(failed.code).toBe(1);

      expect(await cluster.kubectl(['get', 'nodes', '-o', 'name'])).toBe('node/node-a\n');
      expect(await cluster.fetch(url)).toMatch(/^web-/);
      expect(await cluster.skiff('status')).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/^✗ disk +only 0.0 GiB/),
      });

      const healedAt = Date.now();
      rmSync(filler);
      await eventually(async () => expect(load.since('acknowledged', healedAt).length).toBeGreaterThan(50));
      console.log(`room again: first write ${(load.since('acknowledged', healedAt)[0]?.at ?? 0) - healedAt} ms later`);
      await load.stop();
      expect(await load.lost()).toEqual([]);
      await eventually(() => runOnePod(cluster, 'after-full', staying));
      expect(await webContainers(cluster)).toEqual(containers);
      await eventually(async () => expect(await cluster.skiff('status')).toMatchObject({ code: 0, stderr: '' }));
    } finally {
      load.kill();
      rmSync(filler, { force: true });
    }
  });

  it('restarts on a full disk without losing data', async () => {
    const containers = await webContainers(cluster);
    const load = Load.start(cluster, 'again', url);
    try {
      await eventually(async () => expect(load.since('acknowledged', 0).length).toBeGreaterThan(100));
      fillDisk();
      await eventually(async () => {
        if (freeBlocks() > 0) fillDisk();
        expect(load.since('refused', 0).length).toBeGreaterThan(20);
      });
      const { server, agent } = machineParts(cluster);
      kill(server, agent);
      await eventually(async () => {
        expect(await cluster.kubectl(['get', 'nodes', '-o', 'name'])).toBe('node/node-a\n');
        expect(machineParts(cluster).server).not.toBe(server);
      });
      expect(await cluster.fetch(url)).toMatch(/^web-/);
      const healedAt = Date.now();
      rmSync(filler);
      await eventually(async () => expect(load.since('acknowledged', healedAt).length).toBeGreaterThan(50));
      await load.stop();
      expect(await load.lost()).toEqual([]);
      await eventually(() => runOnePod(cluster, 'after-again', staying));
      expect(await webContainers(cluster)).toEqual(containers);
      await eventually(async () => expect((await cluster.skiff('status')).code).toBe(0));
    } finally {
      load.kill();
      rmSync(filler, { force: true });
    }
  });
});
