// Lets an upgrade outlive its command. A detached shell waits on a pipe from the command, and continues the upgrade if
// that closes without a line: the command was killed, perhaps while the server was stopped.
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { commandFor } from '../../data-dir/invocation.ts';
import { isLocked } from '../../data-dir/lock.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { claimRunDir } from '../../data-dir/run-dir.ts';
import { skiffCommandLine } from '../../supervisor/launch-record.ts';
import { leaveSession } from '../../supervisor/supervision.ts';
import type { CheckResult } from '../../utils/check-result.ts';
import { failed } from '../checks/checks.ts';

/** Exists while an upgrade is unfinished. `skiff down` and a reboot remove it with the run directory. */
const logOf = ({ runDir }: ClusterPaths) => join(runDir, 'upgrade.log');

export const isUpgradeUnfinished = (paths: ClusterPaths): boolean => existsSync(logOf(paths));

export const forgetUpgrade = (paths: ClusterPaths): void => rmSync(logOf(paths), { force: true });

/** If this process dies during `work`, the build of `script` continues the upgrade in the background, once. */
export async function resumedIfKilled<T>(paths: ClusterPaths, script: string, work: () => Promise<T>): Promise<T> {
  claimRunDir(paths);
  const command = skiffCommandLine(['up', '--resume-upgrade', '--data-dir', paths.dataDir], script);
  const log = openSync(logOf(paths), 'w', 0o600);
  const watchdog = spawn('/bin/sh', ['-c', 'read -r _ || exec "$@"', 'skiff-upgrade-watchdog', ...command], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', log, log],
  });
  closeSync(log);
  watchdog.on('error', () => {}).unref();
  watchdog.stdin?.on('error', () => {});
  try {
    if (watchdog.pid === undefined)
      throw new Error('Cannot start /bin/sh to guard the upgrade. Nothing was restarted.');
    await leaveSession(`${paths.instance}-upgrade-${watchdog.pid}`, watchdog.pid);
    return await work();
  } finally {
    forgetUpgrade(paths);
    watchdog.stdin?.end('\n');
  }
}

/** For `skiff status`. Nothing unless an upgrade is unfinished. */
export async function checkUpgrade(paths: ClusterPaths): Promise<CheckResult[]> {
  if (!isUpgradeUnfinished(paths)) return [];
  if (await isLocked(paths.dataDir))
    return [failed('upgrade', 'in progress: Skiff restarts its processes', 'Wait until it has finished.')];
  const remedy = `See ${logOf(paths)}. To finish it: ${commandFor(paths, 'up')}`;
  return [failed('upgrade', 'interrupted, and not finished in the background', remedy)];
}
