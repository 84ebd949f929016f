// This server's side of the merge: what it runs with, and what it has from the cluster.

import { join, resolve } from 'node:path';
import * as v from 'valibot';
import { stateFile } from '../../lib/fs/state-file.ts';
import { converted, recordOf, strings } from '../../lib/validate.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { ClusterSettings } from '../data-dir/settings.ts';
import { inheritedFlagsFile, readFlagsFile } from '../membership/exports.ts';
import { overrideFlags } from '../settings/model/flags.ts';
import { SettingValues } from '../settings/values.ts';
import { readLastStart } from '../supervisor/launch-record.ts';
import { digestOfFile } from './content.ts';
import { copiesDir } from './files.ts';
import { goneFiles } from './gone-files.ts';
import { changedNames, type Entry, entriesOf } from './model/entries.ts';
import { type Agreement, agreementOn } from './model/merge.ts';

const agreementFile = stateFile<Agreement, { readonly agreed: Agreement }>({
  schema: { content: converted(v.object({ agreed: recordOf(strings) }), ({ agreed }) => agreed) },
  version: 1,
  durability: 'synced',
  // The server then keeps its values, and those that differ from the cluster's are reported.
  onDamage: 'discard',
});

const agreementPath = (paths: ClusterPaths) => join(copiesDir(paths), 'agreed.json');

export const readAgreement = (paths: ClusterPaths): Agreement | undefined => agreementFile.read(agreementPath(paths));

export const writeAgreement = (paths: ClusterPaths, agreed: Agreement): void =>
  agreementFile.write(agreementPath(paths), { agreed });

/** Those of the next start. A file that has gone counts as its copy. */
export function storedEntries(paths: ClusterPaths, serverFlags: readonly string[] | undefined): Entry[] {
  const values = new SettingValues(serverFlags);
  const gone = goneFiles(paths, values);
  return entriesOf(values, (path, name) =>
    digestOfFile(gone.find((one) => one.name === name && one.path === path)?.copy ?? path, name),
  );
}

/** Those of a server that runs with `serverFlags`. Its files may have been edited since it started. */
export function startedEntries({ dataDir }: ClusterPaths, serverFlags: readonly string[] | undefined): Entry[] {
  const known = readLastStart(dataDir, 'server')?.files;
  return entriesOf(new SettingValues(serverFlags), (path, name, i) => known?.[name]?.[i] || digestOfFile(path, name));
}

/** What this server received when it joined, as "NAME=VALUE". */
export function inheritedFlags(paths: ClusterPaths): string[] | undefined {
  const inherited = readFlagsFile(inheritedFlagsFile(paths));
  if (!inherited) return undefined;
  return (inherited.flags ?? []).map(
    ({ name, value = 'true', isFile }) => `${name}=${isFile ? resolve(paths.dataDir, 'join', value) : value}`,
  );
}

/** Those that `skiff up` stores as flags. It has fields of its own for the port and the ranges. */
export const inheritedServerFlags = (paths: ClusterPaths): readonly string[] =>
  new SettingValues(inheritedFlags(paths)).without('secure-port', 'service-cluster-ip-range', 'cluster-cidr').flags;

/** The migration of a joined server. Earlier releases stored only its own flags, and added the inherited ones at each start. */
export function withInheritedFlags(paths: ClusterPaths, settings: ClusterSettings): ClusterSettings {
  if (settings.hasInheritedFlags || !inheritedFlags(paths)) return settings;
  const serverFlags = overrideFlags(inheritedServerFlags(paths), settings.serverFlags);
  return { ...settings, ...(serverFlags.length > 0 && { serverFlags }), hasInheritedFlags: true };
}

/** For a server that joins. It follows the cluster, except where its join command gave another value. */
export function agreeOnInherited(paths: ClusterPaths, { serverFlags }: ClusterSettings): void {
  const inherited = storedEntries(paths, inheritedServerFlags(paths));
  const own = changedNames(inherited, storedEntries(paths, serverFlags));
  writeAgreement(paths, { ...agreementOn(inherited), ...Object.fromEntries(own.map((name) => [name, []])) });
}
