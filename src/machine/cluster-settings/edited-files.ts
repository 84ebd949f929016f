// Files of settings whose content has changed since a process started with them.

import { existsSync } from 'node:fs';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { Component } from '../settings/model/flags.ts';
import { findSetting } from '../settings/table.ts';
import type { SettingValues } from '../settings/values.ts';
import { readLastStart } from '../supervisor/launch-record.ts';
import { changedParts, digestOfFile, lostPart, partsKey } from './content.ts';
import { startedCopy, withAbsoluteFiles } from './files.ts';

export interface EditedFile {
  /** Of the setting. */
  readonly name: string;
  readonly paths: readonly string[];
  /** The flags that give the process its previous content, as far as that was kept. */
  readonly previous: readonly string[];
}

/** With `samePathsOnly`, a setting that now names another file does not count. */
export function editedFiles(
  paths: ClusterPaths,
  component: Component,
  values: SettingValues,
  { samePathsOnly = false } = {},
): EditedFile[] {
  const last = readLastStart(paths.dataDir, component);
  if (!last) return [];
  const started = withAbsoluteFiles(component, last);
  const current = withAbsoluteFiles(component, { args: values.args, cwd: last.cwd });
  return Object.entries(last.files ?? {}).flatMap(([name, digests]) => {
    const files = current.byName.get(name) ?? [];
    if (samePathsOnly && files.join() !== started.byName.get(name)?.join()) return [];
    // A file that has gone or cannot be read twice, such as a pipe, counts as unchanged.
    const parts = last.files?.[partsKey(name)];
    const isEdited = (file: string, i: number) =>
      digests[i] && (digestOfFile(file, name) ?? digests[i]) !== digests[i] && !lostPart(file, name, parts);
    // It reloads them, and another program may renew them at any time.
    if (findSetting(component, name)?.isRenewable) return [];
    if (!files.some(isEdited)) return [];
    const previous = files.map((file, i) => {
      const copy = startedCopy(paths, name, digests[i] ?? '');
      return `${name}=${isEdited(file, i) && existsSync(copy) ? copy : file}`;
    });
    return { name, paths: files.filter(isEdited).flatMap((file) => changedParts(file, name, parts)), previous };
  });
}
