import { expect, test } from 'vitest';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { checkBackupFlags, checkBackupRecipients } from './flags.ts';

test('an interval is off or at least a second, and keys are checked also without one', async () => {
  for (const backupInterval of [0, 1000]) checkBackupFlags({ backupInterval, backupDir: 'd' });
  expect(() => checkBackupFlags({ backupInterval: 999 })).toThrow('at least 1s');
  expect(() => checkBackupFlags({ backupDir: 'd' })).toThrow('need --backup-interval');
  for (const flag of ['backupRecipient', 'backupRecipientsFile'])
    await expect(checkBackupRecipients({ [flag]: ['/nonexistent'] })).rejects.toThrow(ConfigurationError);
});
