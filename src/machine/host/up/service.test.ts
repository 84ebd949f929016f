import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runningMachine } from '../../../../test/support/running-machine.ts';
import { writeFiles } from '../../data-dir/files.testing.ts';
import { componentState } from '../../supervisor/supervision.ts';
import { unitFile, writeUnit } from '../../supervisor/systemd.ts';
import { uninstallService } from './service.ts';

test("units are written over no other file, and their removal hands the processes to Skiff's supervisor", async () => {
  const { host, paths, progress, start, told } = await runningMachine();
  const active = new Set<string>();
  host.install('systemctl', (args) => {
    const unit = args.at(-1) ?? '';
    if (args[0] === 'show') return active.has(unit) ? 'ActiveState=active\nMainPID=20000000' : 'ActiveState=inactive';
    if (args[0] === 'start') active.add(unit);
    if (args[0] === 'stop') active.delete(unit);
    host.log.add(`> systemctl ${args.join(' ')}`);
    return '';
  });
  const uninstall = async () =>
    (await told(uninstallService({ dataDir: paths.dataDir, progress }))).replaceAll(paths.instance, 'skiff');
  writeFiles(host.dir, ['run/systemd/system/x', 'proc/1/comm', unitFile(paths, 'server')]);
  expect(await told(writeUnit(paths, 'server', { args: [], cwd: '/' }))).toContain(
    'exists and was not written for /data',
  );
  expect(await uninstall()).toBe('No service is installed for /data.');
  rmSync(join(host.dir, unitFile(paths, 'server')));
  for (const one of ['server', 'agent', 'agent'] as const) await writeUnit(paths, one, { args: [], cwd: '/' });
  expect(await told()).toBe('> systemctl daemon-reload\n> systemctl daemon-reload');
  await start();
  expect(await componentState(paths, 'agent')).toEqual({ mode: 'systemd', pid: 20_000_000 });
  expect(readFileSync(unitFile(paths, 'agent'), 'utf8')).toContain('--node-name=a');
  host.actAs(1000);
  expect(await uninstall()).toContain('needs root');
  host.actAs(0);
  expect(await uninstall()).toMatchInlineSnapshot(`
    "> systemctl stop skiff-agent.service
    > systemctl stop skiff-server.service
    > systemctl reset-failed skiff-server.service
    > systemctl disable skiff-server.service
    > systemctl reset-failed skiff-agent.service
    > systemctl disable skiff-agent.service
    > systemctl daemon-reload
    Removed /etc/systemd/system/skiff-server.service
    Removed /etc/systemd/system/skiff-agent.service
    > start server
    > start agent
    The cluster keeps running until the next reboot. To stop it: skiff down"
  `);
});
