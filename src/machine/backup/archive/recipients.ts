// The recipients of automatic backups: --backup-recipient and --backup-recipients-file.

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { NewerStateError } from '../../../lib/fs/state-file.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { readSettings } from '../../data-dir/settings.ts';
import { inheritedFlagsFile, readFlagsFile } from '../../membership/exports.ts';
import { SettingValues } from '../../settings/values.ts';
import { readLaunch } from '../../supervisor/launch-record.ts';
import { type EncryptionKeys, readEncryptionKeys, readKeyFile } from './age-keys.ts';

export const RECIPIENT_FLAG = 'backup-recipient';
export const RECIPIENTS_FILE_FLAG = 'backup-recipients-file';

export interface RecipientFlags {
  readonly backupRecipient?: readonly string[];
  readonly backupRecipientsFile?: readonly string[];
}

/** Undefined without recipients. Throws if they cannot be read: a backup is then not written at all. */
export const readRecipients = (flags: RecipientFlags): Promise<EncryptionKeys | undefined> =>
  readEncryptionKeys({ recipient: flags.backupRecipient, recipientsFile: flags.backupRecipientsFile }, '--backup-');

export const backupExtension = (keys: EncryptionKeys | undefined): string => (keys ? '.tar.gz.age' : '.tar.gz');

/** What the server's next start gets, including the flags of a `skiff up` that is in progress. */
export function recipientFlagsOf(paths: ClusterPaths): Required<RecipientFlags> {
  const settings = readSettings(paths.dataDir);
  const launch = settings ? undefined : readLaunch(paths.dataDir, 'server');
  return withInherited(paths, launch?.args ?? settings?.serverFlags?.map((flag) => `--${flag}`) ?? [], launch?.cwd);
}

/** A server's own flag takes precedence over the one that it inherited when it joined. */
export function withInherited(paths: ClusterPaths, args: readonly string[], cwd = '/'): Required<RecipientFlags> {
  const file = inheritedFlagsFile(paths);
  const flags = readFlagsFile(file)?.flags ?? [];
  const inherited = (wanted: string) => flags.flatMap(({ name, value }) => (name === wanted && value) || []);
  const values = SettingValues.fromArgs(args);
  const [keys, files] = [values.all(RECIPIENT_FLAG), values.all(RECIPIENTS_FILE_FLAG)];
  return {
    backupRecipient: keys.length > 0 ? keys : inherited(RECIPIENT_FLAG),
    backupRecipientsFile:
      files.length > 0
        ? files.map((name) => resolve(cwd, name))
        : inherited(RECIPIENTS_FILE_FLAG).map((name) => resolve(dirname(file), name)),
  };
}

/** Whether there are recipients, and all their files are on this machine. */
export const areAtHand = ({ backupRecipient: keys, backupRecipientsFile: files }: Required<RecipientFlags>): boolean =>
  keys.length + files.length > 0 && files.every((file) => existsSync(file));

/** Damaged settings must not prevent a manual backup or a restore, so they count as no recipients there. */
export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ConfigurationError && !(error instanceof NewerStateError)) return undefined;
    throw error;
  }
}

/** The public keys, for a backup's settings: the files that list them may be lost with this machine. */
export function recipientKeysOf(paths: ClusterPaths): string[] {
  const { backupRecipient, backupRecipientsFile } = recipientFlagsOf(paths);
  const listed = backupRecipientsFile.flatMap((file) => readKeyFile(file, `--${RECIPIENTS_FILE_FLAG}`));
  // A secret key that was put there by mistake must not be copied.
  return [...backupRecipient, ...listed.map(({ text }) => text)].filter((key) => key.startsWith('age1'));
}
