// Takes the files that settings name out of a backup.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../lib/fs/replace-file.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { SettingValues } from '../settings/values.ts';
import { copiesDir, copyName } from './files.ts';
import { FILES_PREFIX, RECORD_KEY } from './keys.ts';
import { valuesIn } from './model/entries.ts';
import { decodeRecord, entriesFor } from './model/record.ts';
import { unsealFile } from './stored-files.ts';

export interface BackedUpSettings {
  /** The store's records below SETTINGS_PREFIX. */
  readonly records: ReadonlyMap<string, Buffer>;
  readonly frontProxyKey: string;
}

/**
 * Returns a server's flags, with a copy from the backup for each file that this machine lacks. The copies are written
 * to the directory that `staged` returns, which the caller moves to its place.
 */
export function withRestoredFiles(
  values: SettingValues,
  { records, frontProxyKey }: BackedUpSettings,
  target: { readonly paths: ClusterPaths; readonly server: string; readonly staged: () => string },
): readonly string[] {
  const stored = records.get(RECORD_KEY);
  if (!stored) return values.flags;
  const entries = entriesFor(decodeRecord(stored), target.server);
  const locate = (name: string, text: string, index: number) => {
    const digest = valuesIn(entries, name)[index]?.digest;
    const content =
      digest && !existsSync(text) && unsealFile(records.get(FILES_PREFIX + digest), digest, frontProxyKey);
    if (!content) return text;
    replaceFile(join(target.staged(), copyName(name, digest)), content);
    return join(copiesDir(target.paths), copyName(name, digest));
  };
  return [...values.byName].flatMap(([name, texts]) => texts.map((text, i) => `${name}=${locate(name, text, i)}`));
}
