// The CAs for servers outside the cluster: those of Node.js, of the system and of the settings.
import { readFileSync } from 'node:fs';
import * as tls from 'node:tls';
import { storedProxy } from './current.ts';

export const CA_VARIABLES = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE'] as const;

/** Of Debian and Alpine, Fedora, and openSUSE. */
const SYSTEM_BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
];

/** Leaves out keys and comments. Equal certificates get equal text. */
export const certificatesIn = (text: string): string[] =>
  [...text.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g)].map(([, body = '']) => {
    const lines = body.replace(/\s/g, '').replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
  });

function certificatesOf(file: string | undefined): string[] {
  try {
    return file ? certificatesIn(readFileSync(file, 'utf8')) : [];
  } catch {
    // A system has only one of the bundles, and `skiff up` warns about a variable's file.
    return [];
  }
}

export const systemCas = (): string[] => SYSTEM_BUNDLES.flatMap(certificatesOf);

let trusted: { readonly further: string; readonly ca: string[]; readonly context: tls.SecureContext } | undefined;

/** To add to TLS options. It is empty for options with a CA of their own. */
export function defaultTrust(options: Pick<tls.ConnectionOptions, 'ca' | 'cert' | 'rejectUnauthorized'> = {}) {
  if (options.ca || options.rejectUnauthorized === false) return {};
  const further = storedProxy()?.cas?.pem ?? '';
  if (trusted?.further !== further) {
    // Node.js has this function from 22.15.
    const own = tls.getCACertificates?.() ?? tls.rootCertificates;
    const named = CA_VARIABLES.flatMap((name) => certificatesOf(process.env[name]));
    const ca = [...new Set([...certificatesIn(own.join() + further), ...systemCas(), ...named])];
    trusted = { further, ca, context: tls.createSecureContext({ ca, allowPartialTrustChain: true }) };
  }
  // A context saves parsing them for each connection, but has no client certificate.
  return options.cert ? { ca: trusted.ca } : { secureContext: trusted.context };
}
