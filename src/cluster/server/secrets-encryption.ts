import type { EncryptionFlags } from '../../apiserver/encryption/flags.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import type { Membership } from '../../membership/ha/membership.ts';
import { SecretsEncryption } from '../../membership/secrets-encryption/manager.ts';
import { serverUrl } from '../../pki/server-url.ts';
import { purgeHistory } from '../../store/lmdb/purge.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import type { ServerIdentity } from './identity.ts';
import type { OpenedStore } from './open-store.ts';
import type { Runtime } from './runtime.ts';

/** Opens the store with its view that encrypts Secrets. A store file with Secrets in clear text is first rewritten. */
export async function withSecretsEncryption<T extends Pick<OpenedStore, 'store' | 'shared' | 'close'>>(
  { flags, paths }: { readonly flags: EncryptionFlags; readonly paths: ClusterPaths },
  { clock, log }: Pick<Runtime, 'clock' | 'log'>,
  open: () => Promise<T>,
): Promise<T & { readonly secrets: SecretsEncryption }> {
  if (flags.secretsEncryption && flags.encryptionProviderConfig !== undefined) {
    throw new ConfigurationError(
      '--secrets-encryption and --encryption-provider-config cannot be combined. Keep the first for a key that Skiff manages, or the second for your own keys.',
    );
  }
  const context = { clock, log: log.child({ component: 'secrets-encryption' }) };
  for (let isPurged = false; ; isPurged = true) {
    const opened = await open();
    try {
      const secrets = await SecretsEncryption.open({ ...opened, ...context, flags, pkiDir: paths.certificates });
      if (opened.shared || isPurged || !(await secrets.encryptExisting()))
        return { ...opened, store: secrets.store, secrets };
    } catch (error) {
      await opened.close();
      throw error;
    }
    await opened.close();
    await purgeHistory({ path: paths.database, ...context });
  }
}

export async function startSecretsEncryption(
  secrets: SecretsEncryption,
  { keeper, advertise }: ServerIdentity,
  cluster: { readonly membership: Membership | undefined; readonly port: number },
  { manager, log }: Runtime,
): Promise<void> {
  const all = (await cluster.membership?.list())?.map(serverUrl);
  manager.add('secrets-encryption', secrets);
  await secrets.start(all && { all, own: serverUrl({ address: advertise.current, port: cluster.port }) });
  keeper.onChange(() => {
    secrets.reseal().catch((error: unknown) => log.warn({ err: error }, 'failed to reseal the Secrets encryption key'));
  });
}
