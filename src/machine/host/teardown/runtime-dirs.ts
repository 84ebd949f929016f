import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { dropInDirOf } from '../../../node/container-runtime/containerd/containerd.ts';
import { standardCniDirs } from '../../../node/network/exports.ts';
import { type ClusterPaths, clusterPaths } from '../../data-dir/paths.ts';
import { isWorkerDir } from '../../data-dir/worker-dirs.ts';
import { findCniBinDir } from '../checks/preflight.ts';
import { cniExecDir } from '../node-paths/cni-plugins.ts';
import { hasOwnCniDirs } from '../node-paths/standard-paths.ts';

/** The directories of the node's containerd, for the agent and for `skiff down`. */
export function runtimeDirs(paths: ClusterPaths, externalPodNetwork: boolean) {
  // cniExecDir is missing if an earlier release started the node.
  const cniBinDir = existsSync(cniExecDir(paths)) ? cniExecDir(paths) : (findCniBinDir() ?? '');
  const cluster = isWorkerDir(paths.dataDir) ? [clusterPaths(dirname(dirname(paths.dataDir)))] : [];
  return {
    dataDir: paths.containerd.dir,
    runDir: paths.containerd.runDir,
    dropInDirs: [...cluster, paths].map(({ containerd }) => dropInDirOf(containerd.dir)),
    ...(hasOwnCniDirs(paths, { externalPodNetwork }) ? { cniBinDir, cniConfDir: paths.cniConfDir } : standardCniDirs),
  };
}
