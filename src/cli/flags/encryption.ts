import type { Command } from 'commander';

/** kube-apiserver's flags for encryption at rest. */
export function addEncryptionFlags(command: Command): Command {
  return command
    .optionsGroup('Encryption at rest:')
    .option(
      '--encryption-provider-config <file>',
      'EncryptionConfiguration file: resources to encrypt and their providers',
    )
    .option('--encryption-provider-config-automatic-reload', 'Reload the file when it changes', false);
}
