import type { Progress } from '../../../lib/progress.ts';
import { withLock } from '../../data-dir/lock.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { findInstallation } from '../../supervisor/installation.ts';
import { type Prepared, type UpOptions, withPrepared } from '../setup/prepare.ts';
import { isUpgradeUnfinished } from '../upgrade/resume.ts';
import { startOrUpgrade } from '../upgrade.ts';
import { configureKubectl, warnOfFloatingAddress } from './kubectl.ts';
import { awaitDataPath, noteExternalPodNetwork, warnOfNetworkSettings } from './network.ts';
import { runProcesses, warnOfFullDisks, warnOfOtherBuilds } from './processes.ts';
import { reportReadiness, reportSettings } from './report.ts';
import { enableEncryption, requestEncryption } from './secrets-encryption.ts';
import type { Run, Step } from './step.ts';

/** A first start, a change of settings and an upgrade all take these. */
const steps: readonly Step[] = [
  warnOfFullDisks,
  requestEncryption,
  runProcesses,
  enableEncryption,
  configureKubectl,
  awaitDataPath,
  reportReadiness,
  warnOfOtherBuilds,
  warnOfNetworkSettings,
  warnOfFloatingAddress,
  noteExternalPodNetwork,
  reportSettings,
];

/** Brings the machine to its settings and to this build, and waits until it is ready. Idempotent; concurrent calls are serialized. */
export const up = (options: UpOptions): Promise<void> =>
  withPrepared(options, (installation) => runSteps(installation, options));

export async function runSteps(installation: Prepared, { settings, upgrade = {}, progress }: UpOptions): Promise<void> {
  const done = { started: false, changed: false, notes: [] };
  const run: Run = { installation, asked: settings, upgrade, progress, cleanUps: [], done };
  try {
    for (const step of steps) if ((await step.isNeeded?.(run)) ?? true) await step.apply(run);
  } finally {
    for (const cleanUp of run.cleanUps) cleanUp();
  }
}

/** `up --resume-upgrade`: continues a restart whose command was killed, unless another command has dealt with it. */
export async function resumeUpgrade(dataDir: string, progress: Progress): Promise<void> {
  const paths = clusterPaths(dataDir);
  process.umask(0o022);
  await withLock(paths.dataDir, progress, async () => {
    const found = isUpgradeUnfinished(paths) ? findInstallation(paths) : undefined;
    if (!found) return;
    // The killed command has made these decisions, and taken the backup.
    const flags = { isResumed: true, skipBackup: true, allowDowngrade: true };
    await startOrUpgrade({ ...found, previous: found.settings, wasDown: false }, progress, flags);
  });
}
