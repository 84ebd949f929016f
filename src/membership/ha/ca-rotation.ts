import { createPrivateKey, hkdfSync } from 'node:crypto';
import { join } from 'node:path';
import { aesGcm } from '../../apiserver/encryption/ciphers.ts';
import { finishRotation } from '../../pki/ca.ts';
import type { CertificateRenewer } from '../../pki/certificate-renewer.ts';
import { read } from '../../pki/key-pairs.ts';
import type { Store } from '../../store/store.ts';
import { replaceFile } from '../../utils/fs/replace-file.ts';
import { originalFingerprint } from '../../utils/x509/renew-ca.ts';
import type { KeyPair } from '../../utils/x509/x509.ts';
import { recordFormat } from '../join/record-format.ts';

/** Exists only after a rotation. */
export const ROTATION_KEY = '/skiff/ca-rotation';

/** PEM texts. `previous` and `cross` exist until the rotation is finished. */
interface Authority extends KeyPair {
  readonly previous?: string;
  readonly cross?: string;
}

interface Rotation extends Authority {
  /** Fingerprints of all earlier CAs, so that a server that missed rotations still follows. */
  readonly retired: readonly string[];
}

const text = { type: 'string' } as const;
const format = recordFormat<Rotation>('CaRotation', {
  CaRotation: { cert: text, key: text, previous: text, cross: text, retired: { list: 'string' } },
});

const isSameCa = (one: string, other: string) => originalFingerprint(one) === originalFingerprint(other);

/** Which side is ahead. Undefined: they agree, or belong to different clusters. */
function newerSide(local: Authority, shared: Rotation | undefined): 'local' | 'shared' | undefined {
  if (!shared) return local.previous ? 'local' : undefined;
  if (isSameCa(local.cert, shared.cert)) {
    if (!local.previous === !shared.previous) return undefined;
    return local.previous ? 'shared' : 'local';
  }
  if (local.previous && isSameCa(local.previous, shared.cert)) return 'local';
  // Of two concurrent rotations, the one published first wins.
  const isRetired = (pem: string | undefined) => pem && shared.retired.includes(originalFingerprint(pem));
  return isRetired(local.cert) || isRetired(local.previous) ? 'shared' : undefined;
}

/**
 * Publishes a rotation step made on this server, or adopts one made elsewhere. The record is encrypted with a key
 * derived from the front proxy CA's, which every server has and etcd never sees.
 */
export async function syncCaRotation(
  store: Store,
  keeper: CertificateRenewer,
  dir: string,
  { publish }: { readonly publish: boolean },
): Promise<void> {
  const secret = createPrivateKey(keeper.current.frontProxyCa.key).export({ type: 'pkcs8', format: 'der' });
  const cipher = aesGcm(Buffer.from(hkdfSync('sha256', secret, '', ROTATION_KEY, 32)));
  for (;;) {
    const found = await store.get(ROTATION_KEY);
    let shared: Rotation | undefined;
    try {
      shared = found && format.decode(cipher.decrypt(found.value, ROTATION_KEY));
    } catch {
      // Written with another front proxy CA, which the credential check reports.
    }
    const local = {
      ...keeper.current.ca,
      previous: read(join(dir, 'ca-previous.crt')),
      cross: read(join(dir, 'ca-cross.crt')),
    };
    const newer = newerSide(local, shared);
    if (shared && newer === 'shared') adopt(shared, keeper, dir);
    if (newer !== 'local' || !publish) return;
    const retired = [...(shared?.retired ?? []), ...(local.previous ? [originalFingerprint(local.previous)] : [])];
    const value = cipher.encrypt(format.encode({ ...local, retired }), ROTATION_KEY);
    if ((await store.txn([{ type: 'put', key: ROTATION_KEY, value, expect: found?.modRevision ?? 0 }])).ok) return;
  }
}

function adopt({ cert, key, previous, cross }: Authority, keeper: CertificateRenewer, dir: string): void {
  if (!isSameCa(cert, keeper.current.ca.cert)) {
    // The keeper swaps in a waiting successor in crash-safe steps.
    replaceFile(join(dir, 'ca-next.key'), key);
    replaceFile(join(dir, 'ca-next.crt'), cert);
    keeper.check();
  }
  if (previous) replaceFile(join(dir, 'ca-previous.crt'), previous);
  else finishRotation(dir, 'ca');
  if (cross) replaceFile(join(dir, 'ca-cross.crt'), cross);
  keeper.check();
}
