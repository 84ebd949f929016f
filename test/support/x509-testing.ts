import type { CertificateOptions, KeyPair } from '../../src/lib/x509/x509.ts';
import { createCertificate, generateKey, loadCa, privateKeyPem } from '../../src/lib/x509/x509.ts';

const DAY = 86_400_000;

/** A CA for tests. `issue` creates certificates valid from a day ago until a day from now. */
export interface TestAuthority extends KeyPair {
  issue(
    options: Partial<Pick<CertificateOptions, 'extendedUsages' | 'isCa' | 'names' | 'notAfter' | 'serialPrefix'>> &
      TestName,
  ): KeyPair;
}

interface TestName {
  readonly commonName: string;
  readonly organizations?: readonly string[];
}

/** `by` is the issuer; the CA is self-signed without it. */
export function testAuthority(commonName: string, by?: TestAuthority): TestAuthority {
  const pair = by
    ? by.issue({ commonName, isCa: true })
    : certified(commonName, { isCa: true, usages: ['cert sign', 'digital signature'] });
  const issuer = loadCa(pair);
  return {
    ...pair,
    issue: ({ commonName: name, organizations, ...options }) =>
      certified(name, {
        usages: options.isCa ? ['cert sign', 'digital signature'] : ['digital signature'],
        ...options,
        subject: { commonName: name, organizations: organizations ?? [] },
        issuer,
        signingKey: issuer.key,
      }),
  };
}

function certified(commonName: string, options: Partial<CertificateOptions> & Pick<CertificateOptions, 'usages'>) {
  const { publicKey, privateKey } = generateKey();
  const cert = createCertificate({
    notBefore: Date.now() - DAY,
    notAfter: Date.now() + DAY,
    subject: { commonName, organizations: [] },
    publicKey,
    signingKey: privateKey,
    ...options,
  });
  return { cert, key: privateKeyPem(privateKey) };
}

/** A serving certificate for these names, its key, and the CA for clients to trust, all as PEM. */
export function testServerCertificate(names: { readonly dns?: readonly string[]; readonly ips: readonly string[] }): {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
} {
  const authority = testAuthority('authority');
  return { ...authority.issue({ commonName: 'server', extendedUsages: ['server auth'], names }), ca: authority.cert };
}
