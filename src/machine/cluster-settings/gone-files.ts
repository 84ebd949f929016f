// A server goes on with its copy of a file that has been moved or deleted since its last start.
import { existsSync } from 'node:fs';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { SettingValues } from '../settings/values.ts';
import { readLastStart } from '../supervisor/launch-record.ts';
import { startedCopy, withAbsoluteFiles } from './files.ts';
import { isShared } from './model/entries.ts';

export interface GoneFile {
  /** Of the setting. */
  readonly name: string;
  readonly path: string;
  readonly copy: string;
}

export function goneFiles(paths: ClusterPaths, server: SettingValues): GoneFile[] {
  const last = readLastStart(paths.dataDir, 'server');
  const started = last && withAbsoluteFiles('server', last);
  return Object.entries(last?.files ?? {}).flatMap(([name, digests]) =>
    (isShared(name) ? (server.byName.get(name) ?? []) : []).flatMap((path) => {
      const digest = digests[started?.byName.get(name)?.indexOf(path) ?? -1];
      const copy = digest && !existsSync(path) && startedCopy(paths, name, digest);
      return copy && existsSync(copy) ? { name, path, copy } : [];
    }),
  );
}

/** The command line of `skiff server`, with the copies in place of those files. */
export function withCopiesOfGoneFiles(argv: readonly string[], gone: readonly GoneFile[]): string[] {
  return argv.map((arg) => {
    const file = gone.find(({ name, path }) => arg === `--${name}=${path}`);
    return file ? `--${file.name}=${file.copy}` : arg;
  });
}
