// Runs `skiff follow-cluster` beside a server or an agent. It must outlive the process that it restarts.
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { FOLLOW_COMMAND } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { claimRunDir } from '../../data-dir/run-dir.ts';
import type { Component } from '../../settings/model/flags.ts';
import { skiffCommandLine } from '../../supervisor/launch-record.ts';
import { readRecord, recordProcess } from '../../supervisor/process.ts';
import { componentState, leaveSession } from '../../supervisor/supervision.ts';

const pidFile = ({ runDir }: ClusterPaths, owner: Component) => join(runDir, `${owner}-follow.pid`);

/** The output of the last run. */
export const backgroundLog = ({ runDir }: ClusterPaths, owner: Component): string =>
  join(runDir, `${owner}-follow.log`);

export const isRunningInBackground = (paths: ClusterPaths, owner: Component): boolean =>
  readRecord(pidFile(paths, owner)) !== undefined;

/** Skiff does not restart a process that a user or a foreign unit has started. */
export async function isSupervised(paths: ClusterPaths, component: Component): Promise<boolean> {
  const { mode } = await componentState(paths, component);
  return mode === 'supervisor' || mode === 'systemd' || mode === 'orphaned';
}

export async function startInBackground(
  paths: ClusterPaths,
  owner: Component,
  script: string,
  flags: readonly string[] = [],
): Promise<void> {
  claimRunDir(paths);
  const [program, ...args] = skiffCommandLine([FOLLOW_COMMAND, '--data-dir', paths.dataDir, ...flags], script);
  const log = openSync(backgroundLog(paths, owner), 'w', 0o600);
  const child = spawn(program, args, { cwd: '/', detached: true, stdio: ['ignore', log, log] });
  closeSync(log);
  child.on('error', () => {}).unref();
  if (child.pid === undefined) throw new Error(`cannot start ${program}`);
  recordProcess(pidFile(paths, owner), child.pid);
  await leaveSession(`${paths.instance}-follow-${child.pid}`, child.pid);
}
