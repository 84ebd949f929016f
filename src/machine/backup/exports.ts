// What other components may import from machine/backup.
export { addonAreas } from './addon-files.ts';
export { encrypt } from './age.ts';
export { type DecryptionFlags, type EncryptionFlags, readDecryptionKeys, readEncryptionKeys } from './age-keys.ts';
export { type AddEntry, type Entry, fileChunks, fileEntry } from './archive.ts';
export {
  type CommandOptions,
  explainFailure,
  openStoreSnapshot,
  prepareDirectory,
} from './backup.ts';
export { type BackupFlags, checkBackupDirectory, checkBackupFlags, startScheduledBackups } from './flags.ts';
export { IMAGE_PREFIX, SAVED_ENTRY, settingsIn } from './format.ts';
export { hasEmbeddedStore, moveIntoEtcd } from './move-into-etcd.ts';
export { ENCRYPTED_NOTE, UNENCRYPTED_NOTE } from './notes.ts';
export { planVolumes } from './pack-cluster-volumes.ts';
export { installBackup, PARTIAL_WARNING } from './partial.ts';
export { type BackupContents, BackupReader } from './reader.ts';
export { checkReplaceable } from './replaceable.ts';
export { stageAddonFiles } from './restore-addons.ts';
export { restoredRecord } from './restore-plan.ts';
export { type OutsideVolume, stageVolumes } from './restore-volumes.ts';
export { finishInterruptedRestore, rollbackDirectories, Staging } from './staging.ts';
export { openSpool, STDIO, spool } from './stdio.ts';
export { storedObject } from './stored-volumes.ts';

export const loadBackup = () => import('./backup.ts');
export const loadBackupPreMigration = () => import('./pre-migration.ts');
export const loadBackupPreVersionChange = () => import('./pre-version-change.ts');
export const loadBackupRecipients = () => import('./recipients.ts');
export const loadBackupRestore = () => import('./restore.ts');
export const loadBackupRollbackCopies = () => import('./rollback-copies.ts');
export const loadBackupWriter = () => import('./writer.ts');
