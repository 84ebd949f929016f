// Tells the kubelet what a path of the node is for the agent, and what for the runtime.
import { lstat, mkdir, stat } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { canonicalPath, findMount, isWithin, readMountTable } from '../../../lib/fs/mount-table.ts';
import {
  type CompanionMount,
  type ContainerMount,
  type HostPathUse,
  type NodePaths,
  type PathAliases,
  type PinUse,
  STANDARD_ROOT,
} from '../../../node/kubelet/exports.ts';
import { standardCniDirs } from '../../../node/network/exports.ts';
import type { ClusterPaths } from '../../state/data-dir/paths.ts';
import { hasSubmountsOfHost, mountOnlyOnNode, servesAsHost } from './mount-comparison.ts';
import { type NodeNamespace, runSteps } from './namespace.ts';
import { mountFirstProcess, mountStandardDirs } from './node-mounts.ts';
import { bindPinned, isFixed, isKernels, type MountView, makeMountPoint, resolveIn } from './pinned-path.ts';
import { type PrivateDirs, recordCreation } from './private-dirs.ts';
import { CDI_DIR, claimStandardDir, NESTED, NETNS_DIR, PLUGIN_STATE, RUNTIME_DIR } from './standard-paths.ts';

const FIRST_PROCESS = '/proc/1';
const MAX_REDIRECTS = 8;

export interface HostPathsOptions {
  readonly paths: ClusterPaths;
  readonly aliases: PathAliases;
  /** Undefined with an external runtime, which runs in the host's. */
  readonly namespace: NodeNamespace | undefined;
  readonly privateDirs: PrivateDirs | undefined;
  readonly beforePluginsAreSeen: () => Promise<void>;
}

/** /var/run is a symlink to /run. */
export const normalized = (path: string): string => resolve('/', path).replace(/^\/var(?=\/run(\/|$))/, '');
const isAbove = (dir: string, path: string) => dir !== path && isWithin(dir, path);

export class HostPaths implements NodePaths {
  readonly #options: HostPathsOptions;
  /** The paths at which the node has other files than the host. */
  readonly #ownPaths: readonly string[];

  constructor(options: HostPathsOptions) {
    const { aliases, privateDirs } = options;
    this.#options = options;
    this.#ownPaths = [...Object.keys(aliases), ...(privateDirs?.mountPoints ?? []), FIRST_PROCESS];
  }

  async locate(written: string, { create, isClaim, spare }: HostPathUse): Promise<string> {
    const { paths, namespace, privateDirs } = this.#options;
    const path = normalized(written);
    const own = this.#inOwnDir(path);
    // A PersistentVolume keeps the data that it has on the host.
    if (own && isClaim && (await canonicalPath(path)) === path && (await lstat(path).catch(ignoreErrno('ENOENT'))))
      return written;
    await this.#provide(path);
    if (own) return join(own.root, own.rest);
    if (create && !privateDirs && paths.clusterId === '') recordCreation(path);
    const found = privateDirs?.locate(path);
    const located = found ? join(found.root, found.rest) : written;
    return namespace && !this.#leadsToOwnPath(path) ? this.#withNodeMount(namespace, located, spare) : located;
  }

  async locateSubPath(written: string, subPath: string) {
    const [volume, path] = [normalized(written), normalized(join(written, subPath))];
    if (!this.#leadsToOwnPath(volume)) return undefined;
    const { paths, privateDirs } = this.#options;
    await this.#provide(path);
    const own = this.#inOwnDir(path);
    if (!own && !privateDirs && paths.clusterId === '') recordCreation(path);
    return own ?? privateDirs?.locate(path);
  }

  companions(written: string, mount: Pick<ContainerMount, 'containerPath' | 'readonly'>): CompanionMount[] {
    const { aliases, namespace, paths } = this.#options;
    const path = normalized(written);
    const netns = path === NETNS_DIR && aliases[path];
    if (netns) {
      // A CNI plugin passes the real path of a pod's network namespace on to its daemon. One that mounts the directory
      // at /host/var/run/netns, as Istio's does, opens that path below /host.
      const [, hostRoot = ''] = /^(.*?)(?:\/var)?\/run\/netns$/.exec(resolve('/', mount.containerPath)) ?? [];
      return [...new Set([netns, hostRoot + netns])].map((containerPath) => ({ hostPath: netns, containerPath }));
    }
    return NESTED.flatMap((nested) => {
      const own = aliases[nested];
      const isCovered =
        dirname(nested) === path || (namespace && mount.readonly && path !== '/' && isAbove(path, nested));
      if (own === undefined || !isCovered) return [];
      if (!namespace) claimStandardDir(nested, paths.instance);
      return { hostPath: own, containerPath: relative(path, nested) };
    });
  }

  entryWithOwnMounts(entry: string): string | undefined {
    const { aliases, namespace } = this.#options;
    const path = this.#asPodsSeeIt(entry);
    return namespace && this.#ownPaths.some((own) => isWithin(path, own)) ? (aliases[path] ?? entry) : undefined;
  }

  async forRuntime(mount: ContainerMount, covered: readonly string[], spare: string): Promise<ContainerMount> {
    const { namespace, paths, privateDirs } = this.#options;
    if (!namespace || isWithin(paths.kubeletDir, mount.hostPath)) return mount;
    if (this.#isOwn(mount.hostPath))
      return this.#ownMount(namespace, { ...mount, hostPath: this.#asPodsSeeIt(mount.hostPath) }, covered);
    const real = await canonicalPath(mount.hostPath);
    const host = { mounts: await readMountTable(), path: real };
    const node = { mounts: await namespace.mounts(), path: privateDirs?.onNode(real) ?? real };
    // Below Skiff's directories, other nodes mount and unmount all the time.
    const isComplete = isWithin(real, paths.agentDir) || hasSubmountsOfHost(host, node);
    if (isComplete && servesAsHost(host, node, mount.propagation)) {
      if (!privateDirs) return mount;
      // The node may have an entry of the same name.
      return { ...mount, hostPath: privateDirs.isOwn(privateDirs.locate(real)?.root ?? real) ? node.path : real };
    }
    // The runtime would have created it.
    await mkdir(real, { recursive: true, mode: 0o755 }).catch(ignoreErrno('EEXIST'));
    await makeMountPoint(spare, (await stat(real)).isDirectory());
    await runSteps('self', [['--rbind', real, spare]]);
    return { ...mount, hostPath: spare };
  }

  /**
   * Returns a name for the file at one of the agent's paths that no pod can redirect with a symlink. `check` gets the
   * canonical path of that very file, and throws to refuse it.
   */
  async pin(located: string, use: PinUse, check: (path: string) => void, redirects = 0): Promise<string> {
    const { aliases, namespace, paths } = this.#options;
    const isOnNode = namespace !== undefined && this.#isOwn(located);
    const path = isOnNode ? this.#asPodsSeeIt(located) : resolve(located);
    if (isKernels(path)) return located;
    const view: MountView = isOnNode ? await namespace.pid() : 'self';
    const real = await resolveIn(view, path);
    check(real);
    const trusted = [paths.kubeletDir, paths.localVolumes, paths.containerd.runDir, STANDARD_ROOT, RUNTIME_DIR];
    if (!isFixed(real, trusted) && !Object.values(aliases).includes(real)) {
      await bindPinned(view, real, use);
      return use.target;
    }
    if (real === path) return located;
    if (redirects === MAX_REDIRECTS) throw new Error(`${located} has too many levels of symbolic links`);
    const again = { create: use.create !== undefined, isClaim: false, spare: `${use.target}.node` };
    return this.pin(await this.locate(real, again), use, check, redirects + 1);
  }

  async hostProc(): Promise<string | undefined> {
    const { namespace } = this.#options;
    if (!namespace) return undefined;
    await this.#provide('/');
    return mountFirstProcess({ ...this.#options, namespace });
  }

  /** A volume with the node's own files. Its mounts propagate within the node. */
  async #ownMount(namespace: NodeNamespace, mount: ContainerMount, covered: readonly string[]) {
    const { hostPath: path, readonly, propagation } = mount;
    const mounts = await namespace.mounts();
    const holder = findMount(mounts, path);
    if (propagation !== 'PROPAGATION_PRIVATE' && holder && !holder.shared)
      await namespace.change(() => [['--make-shared', '', holder.point]]);
    const isExposed = (point: string) => isAbove(path, point) && !covered.includes(relative(path, point));
    return readonly && mounts.some(({ point }) => isExposed(point)) ? { ...mount, hasSubmounts: true } : mount;
  }

  /** Brings a file system that a pod has mounted on the node to the agent, through the pod's directory. */
  async #withNodeMount(namespace: NodeNamespace, path: string, spare: string): Promise<string> {
    const real = await canonicalPath(path);
    const node = { mounts: await namespace.mounts(), path: this.#options.privateDirs?.onNode(real) ?? real };
    const point = mountOnlyOnNode({ mounts: await readMountTable(), path: real }, node);
    if (point === undefined || this.#ownPaths.some((own) => isWithin(point, own))) return path;
    await makeMountPoint(spare, (await stat(`/proc/${await namespace.pid()}/root${point}`)).isDirectory());
    await namespace.change(() => [['--rbind', point, spare]]);
    return join(spare, relative(point, node.path));
  }

  /** Gives the namespace what a pod can reach through `path`. Until then the host needs no mount points. */
  async #provide(path: string): Promise<void> {
    const { aliases, namespace, privateDirs, beforePluginsAreSeen } = this.#options;
    if (!namespace) return;
    const options = { ...this.#options, namespace };
    const { cniBinDir, cniConfDir } = standardCniDirs;
    // With the host's directories, an installer that only writes a configuration needs the plugins too.
    const cniDirs = cniBinDir in aliases ? [cniBinDir] : [cniBinDir, cniConfDir];
    if (cniDirs.some((dir) => isWithin(dir, path) || (path !== '/' && isAbove(path, dir))))
      await beforePluginsAreSeen();
    const mounted = Object.entries(aliases).filter(([dir]) => dir !== CDI_DIR);
    const named = mounted.filter(([dir]) => isWithin(dir, path));
    // Through /proc/1, a pod reaches the root directory.
    const hasFirstProcess = isWithin(path, FIRST_PROCESS) || isWithin(FIRST_PROCESS, path);
    const above = hasFirstProcess ? '/' : path;
    const below = mounted.filter(([dir]) => isAbove(above, dir) && !PLUGIN_STATE.includes(dir));
    if (named.length + below.length > 0) await mountStandardDirs(options, Object.fromEntries([...named, ...below]));
    privateDirs?.linkBelow(above);
    if (hasFirstProcess) await mountFirstProcess(options);
  }

  #inOwnDir(path: string): { readonly root: string; readonly rest: string } | undefined {
    const [standard, root] = Object.entries(this.#options.aliases).find(([dir]) => isWithin(dir, path)) ?? [];
    return standard === undefined || root === undefined ? undefined : { root, rest: relative(standard, path) };
  }

  /** Whether the runtime looks one of the agent's paths up among the node's own files. */
  #isOwn(located: string): boolean {
    const { aliases, privateDirs } = this.#options;
    const path = this.#asPodsSeeIt(located);
    return (
      privateDirs?.isOwn(located) ||
      this.#leadsToOwnPath(path) ||
      Object.values(aliases).some((own) => isWithin(own, path))
    );
  }

  #leadsToOwnPath(path: string): boolean {
    return isWithin('/proc', path) || this.#ownPaths.some((own) => isAbove(path, own));
  }

  #asPodsSeeIt(path: string): string {
    const { privateDirs } = this.#options;
    return privateDirs?.isOwn(path) ? privateDirs.onNode(path) : normalized(path);
  }
}
