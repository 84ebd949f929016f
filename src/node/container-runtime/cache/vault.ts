// Pods with a hostPath can read the cache, and it outlives its clusters. So what a login pulled is encrypted with that.
import { type Cipheriv, createCipheriv, createHmac, scrypt } from 'node:crypto';

/** The part of the cache that belongs to one login, or to everyone. */
export interface Vault {
  readonly id: string;
  fileOf(digest: string): string;
  /** Encrypts and decrypts. containerd checks the result against the digest. */
  readonly cipher?: (digest: string) => Cipheriv;
}

export const publicVault: Vault = { id: 'public', fileOf: (digest) => digest.replace('sha256:', '') };

export async function vaultOf(registry: string, login: string): Promise<Vault> {
  const key = await new Promise<Buffer>((resolve, reject) =>
    scrypt(login, `skiff image cache ${registry}`, 32, (error, derived) => (error ? reject(error) : resolve(derived))),
  );
  const derive = (purpose: string) => createHmac('sha256', key).update(purpose).digest();
  return {
    id: derive('id').toString('hex'),
    fileOf: (digest) => derive(`file ${digest}`).toString('hex'),
    // Each key encrypts one content only, so the counter may start at 0.
    cipher: (digest) => createCipheriv('aes-256-ctr', derive(`key ${digest}`), Buffer.alloc(16)),
  };
}
