// The CAs for servers outside the cluster: those of Node.js, of the system and of the settings.
import { X509Certificate } from 'node:crypto';
import * as tls from 'node:tls';
import { decodeText, readBoundedBytes } from '../../fs/text-file.ts';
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

/** As PEM. Windows and browsers export a certificate as DER, which begins with a SEQUENCE of a long length. */
export function readCaFile(file: string): string {
  const bytes = readBoundedBytes(file);
  return bytes[0] === 0x30 && bytes[1] === 0x82 ? new X509Certificate(bytes).toString() : decodeText(bytes);
}

function certificatesOf(file: string | undefined): string[] {
  try {
    return file ? certificatesIn(readCaFile(file)) : [];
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
