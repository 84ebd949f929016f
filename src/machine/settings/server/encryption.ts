import { section } from '../model/setting.ts';
import { boolean, file, flag } from '../model/types.ts';

export const encryptionSettings = section('Encryption at rest:', 'cluster', {
  'secrets-encryption': {
    type: boolean,
    help: 'Encrypt Secrets at rest with a key that Skiff generates; stays on for all servers',
    scope: 'server',
    upHeading: 'Control plane:',
  },
  'encryption-provider-config': {
    type: file,
    help: 'EncryptionConfiguration file: resources to encrypt and their providers',
    isSecret: true,
  },
  'encryption-provider-config-automatic-reload': {
    type: flag,
    help: 'Reload the file when it changes',
    initial: false,
  },
});
