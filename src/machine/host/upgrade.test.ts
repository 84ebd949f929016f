import { rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { runningMachine } from '../../../test/support/running-machine.ts';
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { skiffVersion } from '../../lib/version.ts';
import { writeFiles } from '../data-dir/files.testing.ts';
import { readProvenFlags, readSettings, storeSettings } from '../data-dir/settings.ts';
import type { StoredFlags } from '../settings/model/flags.ts';
import { ownScript, selectedScript } from '../supervisor/builds.ts';
import { withSettings } from '../supervisor/installation.ts';
import { readLastStart, readLaunch } from '../supervisor/launch-record.ts';
import { checkUpgrade } from './checks/upgrade-check.ts';
import { startComponents } from './start.ts';
import type { UpgradeFlags } from './upgrade/flags.ts';
import { startOrUpgrade } from './upgrade.ts';

const restarted = (...names: string[]) => names.map((name) => `> stop ${name}\n> start ${name}`).join('\n');
const NO_BACKUP = { skipBackup: true };
const [major, minor] = skiffVersion.split('.').map(Number);
const OLD = `${major}.${Number(minor) - 1}.0`;

test('a change restarts only its process, and is not stored if that fails', async () => {
  const { paths, progress, start, failing, told, installation } = await runningMachine();
  await start();
  const change = (flags: StoredFlags, options?: UpgradeFlags) => {
    const previous = readSettings(paths.dataDir) ?? expect.unreachable();
    storeSettings(paths.dataDir, { ...previous, ...flags }, previous);
    return told(
      startOrUpgrade(
        { ...withSettings(installation, { ...previous, ...flags }), previous, wasDown: false },
        progress,
        options,
      ),
    );
  };
  expect([await change({}), await change({}, { restartAgents: true })]).toEqual(['', restarted('agent')]);
  expect(await change({ serverFlags: ['request-timeout=1h'] })).toBe(
    `Applying --request-timeout. Containers keep running.\n${restarted('server')}`,
  );
  expect(await change({ agentFlags: ['max-pods=50'] })).toBe(
    `Applying --max-pods. Containers keep running.\n${restarted('agent')}`,
  );
  expect(readProvenFlags(paths.dataDir)).toBeUndefined();
  failing.push(/max-pods=60/);
  expect(await change({ serverFlags: ['pod-routing=vxlan'], agentFlags: ['max-pods=60'] })).toMatchInlineSnapshot(`
    "Applying --request-timeout, --pod-routing, --max-pods. Containers keep running.
    > stop server
    > start server
    > stop agent
    > start agent
    The new settings failed. Going back.
    > stop server
    > start server
    > start agent
    Error: The node agent failed to start: it logged nothing. Log: skiff logs agent
    The new settings were not stored, and Skiff runs as before."
  `);
  expect(readSettings(paths.dataDir)).toMatchObject({
    serverFlags: ['request-timeout=1h'],
    agentFlags: ['max-pods=50'],
  });
  expect(readLaunch(paths.dataDir, 'server')?.args).toContain('--pod-routing=auto');
  failing.push(/ server /);
  expect(await change({ serverFlags: [] })).toContain('\nThe previous settings did not start either');
  expect(await checkUpgrade(paths)).toEqual([]);
});

test('an upgrade needs a backup, goes back after a failure, and else replaces both processes', async () => {
  const { paths, progress, start, failing, told, installation } = await runningMachine();
  await start(OLD);
  const upgrade = async (flags: UpgradeFlags = NO_BACKUP) =>
    (await told(startOrUpgrade(installation, progress, flags))).replaceAll(OLD, 'OLD');
  expect(await upgrade({})).toMatch(/^Changing from.*\nError: Cannot back up the cluster before the upgrade/);
  failing.push(/(?<!skiff.mjs) agent /);
  expect(await upgrade()).toMatchInlineSnapshot(`
    "Changing from Skiff OLD to BUILD. Containers keep running.
    > stop server
    > start server
    > stop agent
    > start agent
    The new build failed. Going back to OLD.
    > stop server
    > start server
    > start agent
    Error: The node agent failed to start: it logged nothing. Log: skiff logs agent
    The upgrade was undone: OLD runs again, also after a reboot, and every write was kept. To try again: skiff up"
  `);
  expect(selectedScript(paths.dataDir)).toContain(OLD);
  failing.pop();
  expect(await upgrade()).toBe(
    `Changing from Skiff OLD to BUILD. Containers keep running.\n${restarted('server', 'agent')}\nSkiff BUILD runs in place of OLD.`,
  );
  expect([await upgrade(), selectedScript(paths.dataDir)]).toEqual(['', ownScript()]);
});

test('a downgrade needs its flag, and without a way back the new build must load first', async () => {
  const { host, paths, progress, start, failing, told, installation } = await runningMachine();
  await start('99.0.0');
  const upgrade = (allowDowngrade = true) =>
    told(startOrUpgrade(installation, progress, { ...NO_BACKUP, allowDowngrade }));
  expect(await upgrade(false)).toMatch(/^Error: The control plane in \/data last ran Skiff 99.0.0/);
  rmSync(join(paths.dataDir, 'builds'), { recursive: true });
  expect(await upgrade()).toMatch(/^Error: "skiff server" of this build does not load/);
  host.install(basename(process.execPath), () => '');
  failing.push(/ server /);
  expect(await upgrade()).toMatch(/\nTo go back, install Skiff 99.0.0 again and run "skiff up". The data is kept.$/);
  expect(readLastStart(paths.dataDir, 'server')?.build).toBe('99.0.0');
  const saved = 'rollback/pre-migration-1/data.mdb';
  host.onStart = () => {
    writeFiles(paths.dataDir, [saved]);
    return false;
  };
  expect(await upgrade()).toContain(
    `The store has a new format. To go back, which loses the writes since: run "skiff down", copy /data/${saved}`,
  );
});

test('a start says what the node lacks', async () => {
  const { host, progress, told, installation, client, addNode } = await runningMachine();
  process.env.SKIFF_START_TIMEOUT = '1';
  const start = () => told(startComponents(installation, progress));
  expect([await start(), await startComponents(installation, progress)]).toEqual([
    '> start server\n> start agent',
    false,
  ]);
  rmSync(join(host.paths.runDir, 'agent.pid'));
  expect(await start()).toBe(restarted('agent'));
  for (const [ready, more, problem] of [
    ['False', {}, 'has not posted its status yet'],
    [
      'True',
      { spec: { taints: [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }] } },
      'still has the not-ready taint',
    ],
    [undefined, {}, 'has not registered yet'],
  ] as const) {
    await client.resource(nodes).delete('', 'a');
    if (ready) await addNode('a', ready, more);
    expect(await start()).toContain(`Error: The node agent is not ready after 1 s: the node ${problem}.`);
  }
});
