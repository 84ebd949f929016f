// The files that settings name, and this machine's copies of them.

import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { replaceFile } from '../../lib/fs/replace-file.ts';
import { MAX_FILE_BYTES } from '../../lib/fs/text-file.ts';
import { unlessErrno } from '../data-dir/files.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { claimRunDir } from '../data-dir/run-dir.ts';
import type { Component } from '../settings/model/flags.ts';
import { components } from '../settings/model/flags.ts';
import { findSetting } from '../settings/table.ts';
import { SettingValues } from '../settings/values.ts';
import type { Launch } from '../supervisor/launch-record.ts';
import { readLastStart } from '../supervisor/launch-record.ts';
import { isSupervised } from './machines/background.ts';
import { digestOf } from './model/entries.ts';

const inaccessible = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ENAMETOOLONG'];
const COPY_NAME = /^[a-z0-9-]+-[0-9a-f]{32}$/;

/** Undefined unless it is a regular file that a process could use. A pipe would lose what is read here. */
export function contentOf(path: string): Buffer | undefined {
  return unlessErrno(inaccessible, () => {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= MAX_FILE_BYTES ? readFileSync(path) : undefined;
  });
}

export function digestOfFile(path: string): string | undefined {
  const content = contentOf(path);
  return content && digestOf(content);
}

/** The settings of a launch, with absolute paths of files. */
export function withAbsoluteFiles(component: Component, { args, cwd }: Launch): SettingValues {
  return new SettingValues(
    [...SettingValues.fromArgs(args).byName].flatMap(([name, values]) =>
      values.map((value) => `${name}=${value && isFileSetting(component, name) ? resolve(cwd, value) : value}`),
    ),
  );
}

const isFileSetting = (component: Component, name: string): boolean =>
  findSetting(component, name)?.type.names === 'file';

/** Copies of the cluster's files, for a server that does not have them where they were named. */
export const copiesDir = ({ dataDir }: Pick<ClusterPaths, 'dataDir'>): string => join(dataDir, 'settings');

export const copyName = (setting: string, digest: string): string => `${setting}-${digest}`;

/** What the running processes started with. Not on the data disk, from which a user may be keeping a key away. */
export const startedCopy = ({ runDir }: ClusterPaths, digest: string): string => join(runDir, 'started-with', digest);

/** By setting, one for each value. Empty for a file that could not be read. */
type FileDigests = Readonly<Record<string, readonly string[]>>;

/** For a process that Skiff can restart, the content is copied too, so that a bad edit can be undone. */
export async function snapshotFiles(
  paths: ClusterPaths,
  component: Component,
  launch: Launch,
): Promise<FileDigests | undefined> {
  const files = [...withAbsoluteFiles(component, launch).byName].filter(([name]) => isFileSetting(component, name));
  if (files.length === 0) return undefined;
  const keep = await isSupervised(paths, component);
  const snapshot = (path: string) => {
    const content = contentOf(path);
    if (!content) return '';
    const digest = digestOf(content);
    if (keep)
      unlessErrno(['ENOSPC', 'EROFS'], () => {
        claimRunDir(paths);
        replaceFile(startedCopy(paths, digest), content, { durability: 'unsynced' });
      });
    return digest;
  };
  return Object.fromEntries(files.map(([name, all]) => [name, all.map(snapshot)]));
}

/** Deletes the copies that neither `flags` nor a running process needs. */
export function pruneCopies(paths: ClusterPaths, flags: readonly string[]): void {
  const started = components.flatMap((one) => Object.values(readLastStart(paths.dataDir, one)?.files ?? {}).flat());
  const prune = (dir: string, isUnused: (name: string) => boolean) => {
    for (const name of unlessErrno(['ENOENT'], () => readdirSync(dir)) ?? [])
      if (isUnused(name)) rmSync(join(dir, name));
  };
  prune(copiesDir(paths), (name) => COPY_NAME.test(name) && !flags.some((flag) => flag.endsWith(`/${name}`)));
  prune(startedCopy(paths, ''), (name) => !started.includes(name));
}
