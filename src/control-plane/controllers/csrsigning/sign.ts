import { type CertificateRequest, createCertificate, type KeyPair, loadCa } from '../../../lib/x509/x509.ts';
import { sortUsages } from '../../../lib/x509/x509-usages.ts';

const minute = 60_000;
/** Tolerates clock skew on clients. */
const backdate = 5 * minute;
/** Backdating does not shorten certificates with a lifetime below this. */
const short = 8 * 60 * minute;
const shortest = 10 * minute;

export interface SigningOptions {
  /** spec.usages: "digital signature", "client auth", ... */
  readonly usages: readonly string[];
  /** spec.expirationSeconds. */
  readonly expirationSeconds?: number;
  /** The default and maximum lifetime in milliseconds: --cluster-signing-duration. */
  readonly duration: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly serialPrefix?: string | undefined;
}

/**
 * Issues a certificate with the request's subject and SANs. It does not outlive the CA. Throws if the CA has expired.
 */
export function signRequest(request: CertificateRequest, ca: KeyPair, options: SigningOptions): string {
  const { duration, now, expirationSeconds } = options;
  const { usages, extendedUsages } = sortUsages(options.usages);
  const authority = loadCa(ca);
  if (now >= authority.notAfter) {
    throw new Error(
      `refusing to sign a certificate that expired in the past: NotAfter=${new Date(authority.notAfter).toISOString()}`,
    );
  }
  const life =
    expirationSeconds === undefined ? duration : Math.min(Math.max(expirationSeconds * 1000, shortest), duration);
  return createCertificate({
    subject: request.subject,
    names: request.names,
    serialPrefix: options.serialPrefix,
    publicKey: request.publicKey,
    issuer: authority,
    signingKey: authority.key,
    notBefore: now - backdate,
    notAfter: Math.min(life < short ? now + life : now + life - backdate, authority.notAfter),
    usages,
    extendedUsages,
  });
}
