import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from './credentials.ts';

/** Who signs the certificates of clients, or of front proxies. They may be replaced while connections stand. */
export class CaBundle {
  #certificates: readonly X509Certificate[];
  #since = Number.NEGATIVE_INFINITY;
  /** Signatures are checked once a connection. */
  #known = new WeakMap<PeerCertificate, number | false>();

  /** `pem`: certificates; "" for nobody. Throws for a text that holds none, or something that only claims to be one. */
  constructor(pem: string) {
    this.#certificates = certificatesOf(pem);
  }

  /** The certificates, and nothing else that the text held. */
  get pem(): string {
    return this.#certificates.map(String).join('');
  }

  /** When they became what they are (`performance.now()`); as long as they were never replaced, before all time. */
  get since(): number {
    return this.#since;
  }

  /** Throws as the constructor does, and changes nothing then. */
  replace(pem: string): void {
    const next = certificatesOf(pem);
    if (next.map(String).join('') === this.pem) return;
    this.#certificates = next;
    this.#since = performance.now();
    this.#known = new WeakMap();
  }

  /** When the one of them ends (ms since the epoch) that signed this very certificate; undefined: none did. */
  endOfSigner(certificate: PeerCertificate): number | undefined {
    let end = this.#known.get(certificate);
    if (end === undefined) {
      end = certificate.raw ? this.#findEnd(new X509Certificate(certificate.raw)) : false;
      this.#known.set(certificate, end);
    }
    return end === false ? undefined : end;
  }

  #findEnd(certificate: X509Certificate): number | false {
    const signers = this.#certificates.filter(
      // A certificate that is itself in the list is trusted, whoever signed it.
      (one) => one.raw.equals(certificate.raw) || (certificate.checkIssued(one) && certificate.verify(one.publicKey)),
    );
    return signers.length > 0 && Math.max(...signers.map((one) => one.validToDate.getTime()));
  }
}

/** Throws for a text that holds no certificates, or something that only claims to be one; none for "". */
export function certificatesOf(pem: string): X509Certificate[] {
  if (pem === '') return [];
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g) ?? [];
  if (blocks.length === 0) throw new Error('data does not contain any valid RSA or ECDSA certificates');
  return blocks.map((block) => new X509Certificate(block));
}
