import { appendFile, chmod, stat } from 'node:fs/promises';
import { normalize } from 'node:path';
import type { HostPathVolumeSource } from '../../../kube/api/core/v1.gen.ts';
import { makeDirectories } from '../util/make-directories.ts';
import type { ContainerMount } from './types.ts';

/**
 * Checks a hostPath volume's type, or creates the path. https://kubernetes.io/docs/concepts/storage/volumes/#hostpath
 */
export async function checkHostPath({ path, type = '' }: HostPathVolumeSource, shown = path): Promise<void> {
  if (type === '') return;
  if (type === 'DirectoryOrCreate' && !(await tryStat(path))) await makeDirectories(path, 0o755);
  if (type === 'FileOrCreate' && !(await tryStat(path))) {
    await appendFile(path, '');
    await chmod(path, 0o644);
  }
  const found = await tryStat(path);
  const wrong = (what: string) => new Error(`hostPath type check failed: ${shown} is not ${what}`);
  switch (type) {
    case 'Directory':
    case 'DirectoryOrCreate':
      if (!found?.isDirectory()) throw wrong('a directory');
      return;
    case 'File':
    case 'FileOrCreate':
      if (!found?.isFile()) throw wrong('a file');
      return;
    case 'Socket':
      if (!found?.isSocket()) throw wrong('a socket file');
      return;
    case 'CharDevice':
      if (!found?.isCharacterDevice()) throw wrong('a character device');
      return;
    case 'BlockDevice':
      if (!found?.isBlockDevice()) throw wrong('a block device');
  }
}

const tryStat = (path: string) => stat(path).catch(() => undefined);

/** This agent's directories by their standard paths. CSI drivers, for example, expect /var/lib/kubelet. */
export type PathAliases = Readonly<Record<string, string>>;

/** A further mount that a container gets with a hostPath volume. */
export interface CompanionMount {
  readonly hostPath: string;
  /** Absolute, or relative to the volume. */
  readonly containerPath: string;
  /** Even in a volume that is writable. */
  readonly readOnly?: boolean;
}

export interface HostPathUse {
  /** The path is created if it is missing. */
  readonly create: boolean;
  /** It is that of a PersistentVolume. */
  readonly isClaim: boolean;
  /** A path in the pod's directory that may become a mount point. */
  readonly spare: string;
}

/** The node's file system, which the runtime may see differently from the agent. `written` is a path as a pod names it. */
export interface NodePaths {
  /** Where the agent has the path. */
  locate(written: string, use: HostPathUse): Promise<string>;
  /** Whether the node lets no pod write to the path. */
  isReadOnly?(written: string): boolean;
  /** Where the agent has a subPath, unless it is simply below the volume. Pods cannot replace `root`. */
  locateSubPath(
    written: string,
    subPath: string,
  ): Promise<{ readonly root: string; readonly rest: string } | undefined>;
  companions(written: string, mount: Pick<ContainerMount, 'containerPath' | 'readonly'>): readonly CompanionMount[];
  /** What to mount for an entry of a volume, if the agent would not find the node's files in it. */
  entryWithOwnMounts(entry: string): string | undefined;
  /** Turns the agent's path into the runtime's. `covered` are the container paths of its companions. */
  forRuntime(mount: ContainerMount, covered: readonly string[], spare: string): Promise<ContainerMount>;
  /** The /proc of a container with hostPID, if not the runtime's default. */
  hostProc(): Promise<string | undefined>;
}

export interface PinUse {
  /** What a missing path becomes. */
  readonly create?: 'directory' | 'file' | undefined;
  /** A container wants the mounts that are made in it later. */
  readonly propagates: boolean;
  /** A path in the pod's directory that may become a mount point. */
  readonly target: string;
}

export interface GuardedUse extends PinUse {
  readonly namespace: string;
  /** The pod controls the node, so a pin would protect nothing. */
  readonly isPrivileged: boolean;
}

export interface ReachedPath {
  /** No pod can make it lead to another file. */
  readonly path: string;
  /** The host keeps it from other pods. */
  readonly isHidden: boolean;
}

/** Keeps pods from some of the node's files. Each method fails with the remedy if the pod may not have the path. */
export interface PathGuard {
  /** Where the node has `path` for this pod; also for PersistentVolumes. Called before each container's start. */
  reach(path: string, use: GuardedUse): Promise<ReachedPath>;
  /** A name for the file at `path` that no pod can make lead to another one. */
  pin(path: string, use: PinUse): Promise<string>;
  /** For a `path` inside `volume`. Neither has symlinks. */
  readonly checkInside: (volume: string, path: string) => void;
}

/** What the host has to do for hostPath volumes. */
export interface HostPathHooks {
  readonly node: NodePaths;
  readonly guard?: PathGuard | undefined;
  /** `path` is resolved. Rejects with the remedy if that propagation is impossible. */
  ensurePropagation(path: string, mode: 'HostToContainer' | 'Bidirectional'): Promise<void>;
}

/** Applies the aliases to a path that a plugin names. */
export function resolveHostPath(written: string, places: PathAliases): string {
  const path = normalize(written);
  for (const [expected, own] of Object.entries(places))
    if (path === expected || path.startsWith(`${expected}/`)) return own + path.slice(expected.length);
  return written;
}
