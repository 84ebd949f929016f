import { statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import { cdiDirOf, dropInDirOf, netnsDirOf, nriDirOf } from '../../../node/container-runtime/containerd/containerd.ts';
import {
  type CompanionMount,
  type PathAliases,
  STANDARD_LOG_DIR,
  STANDARD_ROOT,
} from '../../../node/kubelet/exports.ts';
import { readCniConfigs, standardCniDirs } from '../../../node/network/exports.ts';
import { claimMountPoint, releaseMountPoint } from '../../data-dir/mount-points.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { isWorkerDir } from '../../data-dir/worker-dirs.ts';

export interface NodeKind {
  /** The socket of --container-runtime-endpoint. */
  readonly externalRuntime?: string | undefined;
  readonly externalPodNetwork: boolean;
}

/** Standard paths that are also redirected when a hostPath volume mounts one of their parent directories. */
const NESTED = [
  STANDARD_LOG_DIR,
  '/var/log/containers',
  '/run/containerd',
  '/etc/containerd/conf.d',
  standardCniDirs.cniConfDir,
  standardCniDirs.cniBinDir,
];

/** Where the daemons of Calico, Cilium, Flannel and Istio leave sockets and files for their CNI plugins. */
const PLUGIN_STATE = [
  '/run/calico',
  '/run/nodeagent',
  '/var/lib/calico',
  '/run/cilium',
  '/run/flannel',
  '/run/istio-cni',
  '/run/ztunnel',
];
const BPF_MOUNT = '/sys/fs/bpf';

/** A pod has installed a network in the node's directories, as before a hand-over, and the host has none of its own. */
function hasInstalledNetwork({ cniConfDir }: ClusterPaths): boolean {
  if ([...readCniConfigs(cniConfDir).keys()].every((name) => name.startsWith('10-skiff.'))) return false;
  const hostDir = standardCniDirs.cniConfDir;
  if (readCniConfigs(hostDir).size === 0) return true;
  const [own, host] = [statSync(cniConfDir), statSync(hostDir)];
  return own.dev === host.dev && own.ino === host.ino;
}

/** Whether the node has private CNI directories. A third-party CNI plugin uses the host's, except on worker nodes. */
export const hasOwnCniDirs = (paths: ClusterPaths, kind: NodeKind): boolean =>
  !kind.externalRuntime && (!kind.externalPodNetwork || isWorkerDir(paths.dataDir) || hasInstalledNetwork(paths));

/** The node's own state directories for CNI plugins, by their standard paths. */
export function pluginStateDirs(paths: ClusterPaths, kind: NodeKind): PathAliases {
  const own = (path: string) =>
    join(path.startsWith('/var/lib/') ? paths.cniPluginStateDir : join(paths.runDir, 'cni-state'), basename(path));
  return Object.fromEntries(
    [...PLUGIN_STATE, ...(kind.externalPodNetwork ? [BPF_MOUNT] : [])].map((path) => [path, own(path)]),
  );
}

/** This node's own directories for the paths that pods expect on every node. Several nodes can share a host that way. */
export function standardPaths(paths: ClusterPaths, kind: NodeKind): PathAliases {
  const { dir, runDir } = paths.containerd;
  const aliases: PathAliases = {
    [STANDARD_ROOT]: join(paths.agentDir, 'kubelet'),
    [STANDARD_LOG_DIR]: paths.podLogs,
    '/var/log/containers': paths.containerLogLinks,
    ...(kind.externalRuntime
      ? { '/run/containerd/containerd.sock': kind.externalRuntime }
      : {
          '/run/containerd': runDir,
          '/run/cdi': cdiDirOf(runDir),
          '/run/netns': netnsDirOf(runDir),
          '/run/nri': nriDirOf(runDir),
          '/etc/containerd/conf.d': dropInDirOf(dir),
        }),
    ...(hasOwnCniDirs(paths, kind) && {
      [standardCniDirs.cniConfDir]: paths.cniConfDir,
      [standardCniDirs.cniBinDir]: paths.cniBinDir,
      ...pluginStateDirs(paths, kind),
    }),
  };
  const belowVar = Object.entries(aliases).flatMap(([path, own]) =>
    path.startsWith('/run/') ? [[`/var${path}`, own]] : [],
  );
  return { ...aliases, ...Object.fromEntries(belowVar) };
}

/** The further mounts that a hostPath volume needs. Creates their mount points on the host. */
export function companionMounts(paths: ClusterPaths, aliases: PathAliases, hostPath: string): CompanionMount[] {
  const path = resolve(hostPath).replace(/^\/var(?=\/run(\/|$))/, '');
  const state = PLUGIN_STATE.find((dir) => dir in aliases && isWithin(dir, path));
  // For the plugin's own mount namespace; see cni-plugins.ts.
  if (state) claimMountPoint(state, paths.instance);
  const netns = path === '/run/netns' && aliases[path];
  // A CNI plugin passes the real path of a pod's network namespace on to its daemon.
  if (netns) return [{ hostPath: netns, containerPath: netns }];
  return NESTED.flatMap((nested) => {
    const own = aliases[nested];
    if (own === undefined || dirname(nested) !== path) return [];
    claimMountPoint(nested, paths.instance);
    return { hostPath: own, containerPath: basename(nested) };
  });
}

/** The node's containers must be gone. */
export function releaseMountPoints({ instance }: ClusterPaths): void {
  for (const dir of [...NESTED, ...PLUGIN_STATE, dirname(standardCniDirs.cniConfDir)]) releaseMountPoint(dir, instance);
}
