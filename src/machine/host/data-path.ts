// Whether pods can reach each other, Services and DNS.
import type { ClusterPaths } from '../data-dir/paths.ts';
import { checkNetwork } from './checks/network-checks.ts';
import { StartDeadline } from './start-deadline.ts';

/** For Service rules and DNS endpoints to appear after the node is Ready. */
const DATA_PATH_TIMEOUT_SECONDS = 15;

export async function waitForDataPath(paths: ClusterPaths): Promise<void> {
  const deadline = new StartDeadline(DATA_PATH_TIMEOUT_SECONDS);
  for (;;) {
    const failure = await dataPathFailure(paths);
    if (!failure) return;
    if (deadline.hasPassed) throw new Error(`The node is running, but ${failure}`);
    await deadline.nextPoll();
  }
}

/** Cause and remedy of the first failed check. Overlapping ranges have their own warning. */
export async function dataPathFailure(paths: ClusterPaths): Promise<string | undefined> {
  // Another machine's fault must not fail a start, or undo an upgrade.
  const checks = (await checkNetwork(paths, { withPeers: false })).filter(({ name }) => name !== 'address ranges');
  const failed = checks.find((check) => !check.healthy);
  return failed && `${failed.message}. ${failed.remedy}`;
}
