import { join } from 'node:path';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { flagName } from '../data-dir/settings.ts';
import { isJsonObject } from '../schema/json/json.ts';
import type { Snapshot } from '../store/snapshot.ts';
import { makeDirectorySync } from '../utils/fs/make-directory.ts';
import { jsonParse } from '../utils/json-parse.ts';
import { type Minor, minorVersion } from '../utils/kubernetes-version.ts';
import { ROLLBACK_DIR } from './staging.ts';
import { fileTimestamp, readClusterFiles, writeBackup } from './writer.ts';

const SETTINGS = 'cluster.json';

/** Saves the cluster before it leaves Kubernetes version `minor`, and returns the file. */
export async function backUpBeforeVersionChange(
  paths: ClusterPaths,
  snapshot: () => Promise<Snapshot>,
  minor: Minor,
  now: number,
): Promise<string> {
  const files = readClusterFiles(paths);
  const settings = files.get(SETTINGS);
  if (settings !== undefined) files.set(SETTINGS, withoutVersionFlag(settings));
  const dir = join(paths.dataDir, ROLLBACK_DIR);
  const file = join(dir, `kubernetes-${minorVersion(minor)}-${fileTimestamp(now)}.tar.gz`);
  makeDirectorySync(dir, 0o700);
  await writeBackup(file, { snapshot, files, dataDir: paths.dataDir, now });
  return file;
}

/** `skiff up` has stored the new version already, which would make a restored cluster change again. */
function withoutVersionFlag(text: string): string {
  const settings: unknown = jsonParse(text);
  if (!isJsonObject(settings) || !Array.isArray(settings.serverFlags)) return text;
  const serverFlags = settings.serverFlags.filter((flag) => flagName(String(flag)) !== 'kubernetes-version');
  return `${JSON.stringify({ ...settings, serverFlags }, null, 2)}\n`;
}
