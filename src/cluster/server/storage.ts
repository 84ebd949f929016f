import type { Encryption } from '../../apiserver/encryption/encryption.ts';
import type { EncryptionFlags } from '../../apiserver/encryption/flags.ts';
import { checkStoredObjects } from '../../apiserver/kube-storage/check.ts';
import { requireClusterPki } from '../../membership/ha/shared-authority.ts';
import type { SecretsEncryption } from '../../membership/secrets-encryption/manager.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { makeDirectorySync } from '../../utils/fs/make-directory.ts';
import type { ServerConfig } from './config.ts';
import { type OpenedStore, openStore } from './open-store.ts';
import type { Runtime } from './runtime.ts';
import { withSecretsEncryption } from './secrets-encryption.ts';

export interface Storage extends OpenedStore {
  /** From --encryption-provider-config. */
  readonly encryption: Encryption | undefined;
  readonly secrets: SecretsEncryption;
}

/** Opens the store and checks, before the first write, that this server can read it. */
export async function startStorage(config: ServerConfig, runtime: Runtime): Promise<Storage> {
  const { flags, paths } = config;
  const { manager, clock, log } = runtime;
  makeDirectorySync(paths.dataDir, 0o700);
  const opened = await withSecretsEncryption(config, runtime, () =>
    openStore(flags, paths, { clock, log: log.child({ component: 'store' }) }),
  );
  manager.defer('store', () => opened.close());
  const encryption = await loadEncryption(flags, runtime);
  manager.defer('encryption', () => encryption?.close());
  await checkStoredObjects(opened.store, encryption);
  if (opened.shared) await requireClusterPki(opened.store, paths.certificates);
  return { ...opened, encryption };
}

/** Ciphers and KMS plugins are loaded only if something is encrypted. */
async function loadEncryption(flags: EncryptionFlags, runtime: Runtime): Promise<Encryption | undefined> {
  const { encryptionProviderConfig: path, encryptionProviderConfigAutomaticReload: reload = false } = flags;
  if (path === undefined) {
    if (!reload) return undefined;
    throw new ConfigurationError(
      '--encryption-provider-config-automatic-reload must be set with --encryption-provider-config',
    );
  }
  const { Encryption } = await import('../../apiserver/encryption/encryption.ts');
  const { clock, registry, log } = runtime;
  return Encryption.load({ clock, registry, log: log.child({ component: 'apiserver' }), path, reload });
}
