import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { section } from '../model/setting.ts';
import { count, dir, file, repeated, type SettingType, text, wait } from '../model/types.ts';

const ageRecipient: SettingType = {
  ...text,
  parse(key) {
    if (/^age1[a-z0-9]{58,}$/.test(key)) return key;
    throw new UsageError('--backup-recipient is not an age public key (age1...), which "age-keygen -y FILE" prints.');
  },
};

export const backupSettings = section('Scheduled backups:', 'cluster', {
  'backup-interval': {
    type: wait,
    help: 'Time between backups, such as 6h',
    default: '0, no backups',
    scope: 'server',
    upHeading: 'Backups:',
  },
  'backup-retention': {
    type: count,
    help: 'Number of scheduled backups to keep',
    default: '7',
    scope: 'server',
    upHeading: 'Backups:',
  },
  'backup-dir': {
    type: dir,
    help: 'Directory for scheduled backups',
    default: 'DATA_DIR/backups',
    scope: 'server',
    upHeading: 'Backups:',
  },
  'backup-recipient': {
    type: repeated(ageRecipient),
    value: 'key',
    help: 'Encrypt automatic backups to this age public key',
    upHeading: 'Backups:',
  },
  'backup-recipients-file': { type: repeated(file), help: 'The same, with one key a line', upHeading: 'Backups:' },
});
