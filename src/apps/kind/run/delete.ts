// `delete cluster`
import { existsSync } from 'node:fs';
import { driverCluster } from '../../../machine/container-driver/exports.ts';
import { readDriverRecord } from '../../../machine/data-dir/driver-record.ts';
import { hasData, type KindCluster, readRecord, removeClusterDir } from './clusters.ts';
import { removeContexts } from './kubeconfig.ts';
import { type Output, quotedList, warn } from './output.ts';
import { runSkiff } from './skiff.ts';

/** Does nothing for a name that `skiff kind` has not created, whoever else uses it. */
export async function deleteCluster(
  cluster: KindCluster,
  kubeconfig: string | undefined,
  output: Output,
): Promise<void> {
  if (!existsSync(cluster.dir)) return;
  const nodes = hasData(cluster) ? (readRecord(cluster)?.nodes ?? []) : undefined;
  const driver = readDriverRecord(cluster.dataDir);
  // This throws if the engine is stopped. The cluster then stays, and so must its context.
  if (driver) await driverCluster(cluster.dataDir, driver).engine.info();
  try {
    removeContexts(cluster, kubeconfig);
  } finally {
    if (nodes) await runSkiff(cluster, ['reset', '--yes'], output);
    if (!(await removeClusterDir(cluster))) warn(output, `kept backups or other files in ${cluster.dir}.`);
    if (nodes) output.info(`Deleted nodes: ${quotedList(nodes)}`);
  }
}
