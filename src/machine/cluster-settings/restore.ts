// Takes the files that settings name out of a backup.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { writeSettingFile } from '../data-dir/setting-files.ts';
import type { SettingValues } from '../settings/values.ts';
import { digestOfFile } from './content.ts';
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
 * Returns a server's flags, with a copy from the backup for each file that this machine lacks or has with other content. The copies are written
 * to the directory that `staged` returns, which the caller moves to its place.
 */
export function withRestoredFiles(
  values: SettingValues,
  { records, frontProxyKey }: BackedUpSettings,
  target: {
    readonly paths: ClusterPaths;
    readonly server: string;
    readonly staged: () => string;
    readonly note: (text: string) => void;
  },
): readonly string[] {
  const stored = records.get(RECORD_KEY);
  if (!stored) return values.flags;
  const entries = entriesFor(decodeRecord(stored), target.server);
  const locate = (name: string, text: string, index: number) => {
    const digest = valuesIn(entries, name)[index]?.digest;
    const content =
      digest &&
      digestOfFile(text, name) !== digest &&
      unsealFile(records.get(FILES_PREFIX + digest), digest, frontProxyKey);
    if (!content) return text;
    const [staged, copy] = [
      join(target.staged(), copyName(name, digest)),
      join(copiesDir(target.paths), copyName(name, digest)),
    ];
    writeSettingFile(staged, content, copy);
    if (existsSync(text))
      target.note(`Warning: ${text} differs from the backup's file. It is unchanged, and --${name} now names ${copy}.`);
    return copy;
  };
  return [...values.byName].flatMap(([name, texts]) => texts.map((text, i) => `${name}=${locate(name, text, i)}`));
}
