import {
  constants,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  verify,
} from 'node:crypto';
import { isIP } from 'node:net';
import * as der from './der.ts';
import { mlDsaAlgorithm } from './ml-dsa.ts';
import { type ExtendedKeyUsage, encodeKeyUsages, extendedKeyUsageOids, type KeyUsage } from './x509-usages.ts';

/** A subject as Kubernetes reads it: the user and its groups. */
export interface Subject {
  readonly commonName: string;
  readonly organizations: readonly string[];
  /** Other subject attributes, as OID and value. */
  readonly further?: readonly (readonly [type: string, value: string])[];
}

export interface SubjectAltNames {
  readonly dns: readonly string[];
  /** Textual addresses, IPv4 or IPv6. */
  readonly ips: readonly string[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
}

/** PEM texts of a certificate and its private key. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateOptions {
  readonly subject: Subject;
  /** The subject's public key. */
  readonly publicKey: KeyObject;
  /** If absent, the certificate is self-signed and `signingKey` is the subject's private key. */
  readonly issuer?: { readonly subject: Buffer; readonly keyId: Buffer };
  readonly signingKey: KeyObject;
  /** Milliseconds since the epoch. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** Hex digits that the serial number starts with: at most 12 bytes, of which the first is 0x10 to 0x7f. */
  readonly serialPrefix?: string | undefined;
  readonly isCa?: boolean;
  readonly usages: readonly KeyUsage[];
  readonly extendedUsages?: readonly ExtendedKeyUsage[];
  readonly names?: Partial<SubjectAltNames>;
  /** Name constraints of a CA: these hosts without their subdomains, and these addresses. Give at least one of each. */
  readonly permitted?: Pick<SubjectAltNames, 'dns' | 'ips'>;
}

const oids = {
  commonName: '2.5.4.3',
  organization: '2.5.4.10',
  subjectKeyId: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  crlNumber: '2.5.29.20',
  nameConstraints: '2.5.29.30',
  authorityKeyId: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  mgf1: '1.2.840.113549.1.1.8',
  rsaPss: '1.2.840.113549.1.1.10',
  extensionRequest: '1.2.840.113549.1.9.14',
} as const;
/** P-256, because it takes well under a millisecond where RSA takes a hundred. */
export function generateKey(): { publicKey: KeyObject; privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

/** An EC key is in SEC 1 form, as kubeadm writes it: fabric8's Java client takes a PKCS #8 key for RSA. */
export function privateKeyPem(key: KeyObject): string {
  return key.export({ type: key.asymmetricKeyType === 'ec' ? 'sec1' : 'pkcs8', format: 'pem' }).toString();
}

/** The subject attributes copied from a CSR into a certificate, in order. */
const nameOrder: readonly string[] = [
  '2.5.4.6', // country
  oids.organization,
  '2.5.4.11', // organizational unit
  '2.5.4.7', // locality
  '2.5.4.8', // province
  '2.5.4.9', // street
  '2.5.4.17', // postal code
  oids.commonName,
  '2.5.4.5', // serial number
];

function encodeName({ organizations, commonName, further = [] }: Subject): Buffer {
  const all = [
    ...organizations.map((o) => [oids.organization, o] as const),
    ...(commonName ? [[oids.commonName, commonName] as const] : []),
    ...further.filter(([type]) => nameOrder.includes(type)),
  ];
  all.sort(([a], [b]) => nameOrder.indexOf(a) - nameOrder.indexOf(b));
  return der.sequence(
    ...all.map(([type, value]) => der.encode(der.tags.set, der.sequence(der.oid(type), der.utf8String(value)))),
  );
}

function decodeName(name: der.Element): Subject {
  let commonName = '';
  const organizations: string[] = [];
  const further: (readonly [string, string])[] = [];
  for (const set of der.children(name)) {
    for (const pair of der.children(set)) {
      const [type, value] = der.children(pair);
      if (!type || !value) throw new Error('malformed name');
      const kind = der.decodeOid(type);
      if (kind === oids.commonName) commonName = value.body.toString();
      else if (kind === oids.organization) organizations.push(value.body.toString());
      else further.push([kind, value.body.toString()]);
    }
  }
  return { commonName, organizations, ...(further.length > 0 && { further }) };
}

function encodeIp(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  const [head = '', tail] = address.split('::');
  const words = (text: string) =>
    (text ? text.split(':') : []).flatMap((word) => {
      if (!word.includes('.')) return [Number.parseInt(word, 16)];
      const [a = 0, b = 0, c = 0, d = 0] = word.split('.').map(Number);
      return [a * 256 + b, c * 256 + d];
    });
  const left = words(head);
  const right = tail === undefined ? [] : words(tail);
  const all = [...left, ...new Array<number>(8 - left.length - right.length).fill(0), ...right];
  return Buffer.from(all.flatMap((word) => [word >> 8, word & 0xff]));
}

function decodeIp(bytes: Buffer): string {
  if (bytes.length === 4) return [...bytes].join('.');
  if (bytes.length !== 16) throw new Error(`malformed IP address of ${bytes.length} bytes`);
  const words = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(i * 2).toString(16));
  return new URL(`http://[${words.join(':')}]`).hostname.slice(1, -1);
}

function encodeAltNames(names: Partial<SubjectAltNames>): Buffer {
  return der.sequence(
    ...(names.emails ?? []).map((n) => der.encode(0x81, Buffer.from(n))),
    ...(names.dns ?? []).map((n) => der.encode(0x82, Buffer.from(n))),
    ...(names.uris ?? []).map((n) => der.encode(0x86, Buffer.from(n))),
    ...(names.ips ?? []).map((n) => der.encode(0x87, encodeIp(n))),
  );
}

function encodeNameConstraints({ dns, ips }: Pick<SubjectAltNames, 'dns' | 'ips'>): Buffer {
  const withMask = (address: Buffer) => Buffer.concat([address, Buffer.alloc(address.length, 0xff)]);
  const domain = (name: string) => der.sequence(der.encode(0x82, Buffer.from(name)));
  const addresses = ips.map((address) => der.sequence(der.encode(0x87, withMask(encodeIp(address)))));
  // A permitted domain includes its subdomains. With a leading dot, a name matches only those.
  const subdomains = dns.map((name) => domain(`.${name}`));
  return der.sequence(der.encode(0xa0, ...dns.map(domain), ...addresses), der.encode(0xa1, ...subdomains));
}

function decodeAltNames(bytes: Buffer): SubjectAltNames {
  const names = { dns: [] as string[], ips: [] as string[], emails: [] as string[], uris: [] as string[] };
  for (const name of der.children(der.decode(bytes))) {
    if (name.tag === 0x81) names.emails.push(name.body.toString('latin1'));
    else if (name.tag === 0x82) names.dns.push(name.body.toString('latin1'));
    else if (name.tag === 0x86) names.uris.push(name.body.toString('latin1'));
    else if (name.tag === 0x87) names.ips.push(decodeIp(name.body));
  }
  return names;
}

const hasNames = (names: Partial<SubjectAltNames> | undefined): names is Partial<SubjectAltNames> =>
  names !== undefined && Object.values(names).some((list) => list.length > 0);

export function extension(type: string, value: Buffer, critical = false): Buffer {
  return der.sequence(der.oid(type), ...(critical ? [der.boolean(true)] : []), der.octetString(value));
}

function spkiOf(key: KeyObject): Buffer {
  return key.export({ type: 'spki', format: 'der' });
}

/** RFC 5280's first method: SHA-1 of the key's bits. */
function keyIdOf(spki: Buffer): Buffer {
  const bits = der.children(der.decode(spki))[1];
  if (!bits) throw new Error('malformed public key');
  return createHash('sha1').update(bits.body.subarray(1)).digest();
}

export function signatureAlgorithm(key: KeyObject): Buffer {
  const mlDsa = mlDsaAlgorithm(key);
  if (mlDsa) return mlDsa;
  switch (key.asymmetricKeyType) {
    case 'ec':
      return der.sequence(der.oid('1.2.840.10045.4.3.2'));
    case 'rsa':
      return der.sequence(der.oid('1.2.840.113549.1.1.11'), Buffer.from([5, 0]));
    case 'ed25519':
      return der.sequence(der.oid('1.3.101.112'));
    default:
      throw new Error(`keys of type ${key.asymmetricKeyType ?? 'unknown'} cannot sign certificates`);
  }
}

export function signed(content: Buffer, key: KeyObject): Buffer {
  const signature = sign(key.asymmetricKeyType === 'ed25519' || mlDsaAlgorithm(key) ? null : 'sha256', content, key);
  return der.sequence(content, signatureAlgorithm(key), der.bitString(signature));
}

export function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

function unpem(text: string, ...labels: readonly string[]): Buffer | undefined {
  const match = /-----BEGIN ([A-Z ]+)-----([A-Za-z0-9+/=\s]*)-----END \1-----/.exec(text);
  if (!match?.[1] || !labels.includes(match[1])) return undefined;
  return Buffer.from(match[2] ?? '', 'base64');
}

/** A signed X.509 v3 certificate, as PEM. */
export function createCertificate(options: CertificateOptions): string {
  const { subject, publicKey, signingKey, issuer, usages, extendedUsages = [], names, isCa = false } = options;
  const spki = spkiOf(publicKey);
  const name = encodeName(subject);
  const keyId = keyIdOf(spki);
  // 63 random bits: positive, and at most eight bytes.
  const serial = randomBytes(8);
  serial[0] = (serial[0] ?? 0) & 0x7f;
  const extensions = [
    ...(usages.length ? [extension(oids.keyUsage, encodeKeyUsages(usages), true)] : []),
    ...(extendedUsages.length
      ? [extension(oids.extendedKeyUsage, der.sequence(...extendedKeyUsageOids(extendedUsages).map(der.oid)))]
      : []),
    extension(oids.basicConstraints, der.sequence(...(isCa ? [der.boolean(true)] : [])), true),
    ...(isCa ? [extension(oids.subjectKeyId, der.octetString(keyId))] : []),
    extension(oids.authorityKeyId, der.sequence(der.encode(0x80, issuer?.keyId ?? keyId))),
    ...(options.permitted ? [extension(oids.nameConstraints, encodeNameConstraints(options.permitted), true)] : []),
    // subjectAltName is critical if the subject is empty.
    ...(hasNames(names) ? [extension(oids.subjectAltName, encodeAltNames(names), name.length === 2)] : []),
  ];
  const content = der.sequence(
    der.encode(0xa0, der.integer(Buffer.from([2]))),
    der.integer(Buffer.concat([Buffer.from(options.serialPrefix ?? '', 'hex'), serial])),
    signatureAlgorithm(signingKey),
    issuer?.subject ?? name,
    der.sequence(der.time(options.notBefore), der.time(options.notAfter)),
    name,
    spki,
    der.encode(0xa3, der.sequence(...extensions)),
  );
  return pem('CERTIFICATE', signed(content, signingKey));
}

export interface CertificateAuthority {
  readonly subject: Buffer;
  readonly keyId: Buffer;
  readonly key: KeyObject;
  /** Milliseconds since the epoch. Caps the expiry of issued certificates. */
  readonly notAfter: number;
}

/** Throws for malformed PEM. */
export function loadCa(pair: KeyPair): CertificateAuthority {
  const bytes = unpem(pair.cert, 'CERTIFICATE');
  const certificate = bytes && der.children(der.decode(bytes))[0];
  const parts = certificate && der.children(certificate);
  // version, serial, algorithm, issuer, validity, subject, key
  const [subject, spki, validity] = [parts?.[5], parts?.[6], parts?.[4]];
  const end = validity && der.children(validity)[1];
  if (!subject || !spki || !end) throw new Error('not a certificate in PEM form');
  return {
    subject: subject.bytes,
    keyId: keyIdOf(spki.bytes),
    key: createPrivateKey(pair.key),
    notAfter: decodeTime(end),
  };
}

/** A CRL that revokes nothing and lasts as long as the CA, as PEM. */
export function createEmptyRevocationList(ca: CertificateAuthority, thisUpdate: number): string {
  const one = der.integer(Buffer.from([1]));
  const extensions = der.sequence(
    extension(oids.authorityKeyId, der.sequence(der.encode(0x80, ca.keyId))),
    extension(oids.crlNumber, one),
  );
  const validity = [der.time(thisUpdate), der.time(ca.notAfter)];
  const content = der.sequence(one, signatureAlgorithm(ca.key), ca.subject, ...validity, der.encode(0xa0, extensions));
  return pem('X509 CRL', signed(content, ca.key));
}

function decodeTime(element: der.Element): number {
  const text = element.body.toString('latin1');
  const long = element.tag === der.tags.utcTime ? (text < '50' ? `20${text}` : `19${text}`) : text;
  const [, y, mo, d, h, mi, s] = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(long) ?? [];
  const ms = Date.parse(`${y}-${mo}-${d}T${h}:${mi}:${s}Z`);
  if (Number.isNaN(ms)) throw new Error(`malformed time ${text}`);
  return ms;
}

/** A PKCS#10 request whose signature has been verified. */
export interface CertificateRequest {
  readonly subject: Subject;
  readonly names: SubjectAltNames;
  readonly publicKey: KeyObject;
}

/** Reads a PEM certificate request. Throws where it is malformed or not signed by its own key. */
export function parseCertificateRequest(text: string): CertificateRequest {
  const bytes = unpem(text, 'CERTIFICATE REQUEST');
  if (!bytes) throw new Error('PEM block type must be CERTIFICATE REQUEST');
  return decodeCertificateRequest(bytes, { acceptsMlDsa: true });
}

/** A certificate request is well formed, but not signed by its own key. */
export class SignatureError extends Error {}

/** `parseCertificateRequest` for DER. */
export function decodeCertificateRequest(bytes: Buffer, { acceptsMlDsa = false } = {}): CertificateRequest {
  const [info, algorithm, signature] = der.children(der.decode(bytes));
  if (!info || !algorithm || !signature) throw new Error('x509: malformed certificate request');
  const [, subject, spki, attributes] = der.children(info);
  if (!subject || !spki) throw new Error('x509: malformed certificate request');
  const publicKey = createPublicKey({ key: spki.bytes, format: 'der', type: 'spki' });
  const kind = publicKey.asymmetricKeyType;
  const pss = kind === 'rsa' ? pssDigestOf(algorithm) : undefined;
  const isMlDsa = acceptsMlDsa && mlDsaAlgorithm(publicKey)?.equals(algorithm.bytes) === true;
  const digest = pss ?? digestOf(algorithm, kind === 'ed25519' || isMlDsa);
  const padding = pss && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
  if (!verify(digest, info.bytes, { key: publicKey, ...padding }, signature.body.subarray(1))) {
    throw new SignatureError(mismatches[kind ?? ''] ?? 'x509: cannot verify signature');
  }
  return { subject: decodeName(subject), names: requestedNames(attributes), publicKey };
}

/** The messages of Go's crypto/x509, which API clients see. */
const mismatches: Readonly<Record<string, string>> = {
  rsa: 'crypto/rsa: verification error',
  ec: 'x509: ECDSA verification failure',
  ed25519: 'x509: Ed25519 verification failure',
};

const digests: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.1.5': 'sha1',
  '1.2.840.10045.4.1': 'sha1',
  '1.2.840.113549.1.1.11': 'sha256',
  '1.2.840.113549.1.1.12': 'sha384',
  '1.2.840.113549.1.1.13': 'sha512',
  '1.2.840.10045.4.3.2': 'sha256',
  '1.2.840.10045.4.3.3': 'sha384',
  '1.2.840.10045.4.3.4': 'sha512',
};

function digestOf(algorithm: der.Element, none: boolean): string | null {
  if (none) return null;
  const [type] = der.children(algorithm);
  const digest = type && digests[der.decodeOid(type)];
  if (!digest) throw new Error('x509: cannot verify signature: algorithm unimplemented');
  return digest;
}

const sha2Bytes: Readonly<Record<string, number>> = {
  '2.16.840.1.101.3.4.2.1': 32,
  '2.16.840.1.101.3.4.2.2': 48,
  '2.16.840.1.101.3.4.2.3': 64,
};

/** Go accepts RSASSA-PSS (RFC 4055) only with SHA-2, the same hash in MGF1, and a salt of the hash's length. */
function pssDigestOf(algorithm: der.Element): string | undefined {
  const { type, parameters } = algorithmIdentifier(algorithm);
  if (type !== oids.rsaPss || !parameters) return undefined;
  const fields = new Map(der.children(parameters).map((field) => [field.tag, der.children(field)[0]]));
  const hash = algorithmIdentifier(fields.get(0xa0)).type;
  const mask = algorithmIdentifier(fields.get(0xa1));
  const bytes = sha2Bytes[hash];
  if (!bytes || mask.type !== oids.mgf1 || algorithmIdentifier(mask.parameters).type !== hash) return undefined;
  return fields.get(0xa2)?.body.equals(Buffer.from([bytes])) ? `sha${bytes * 8}` : undefined;
}

function algorithmIdentifier(element: der.Element | undefined): { type: string; parameters: der.Element | undefined } {
  const [type, parameters] = element ? der.children(element) : [];
  return { type: type ? der.decodeOid(type) : '', parameters };
}

function requestedNames(attributes: der.Element | undefined): SubjectAltNames {
  for (const attribute of attributes ? der.children(attributes) : []) {
    const [type, values] = der.children(attribute);
    const list = values && der.children(values)[0];
    if (!type || !list || der.decodeOid(type) !== oids.extensionRequest) continue;
    for (const one of der.children(list)) {
      const parts = der.children(one);
      const value = parts.at(-1);
      if (parts[0] && value && der.decodeOid(parts[0]) === oids.subjectAltName) return decodeAltNames(value.body);
    }
  }
  return { dns: [], ips: [], emails: [], uris: [] };
}

interface CertificateRequestOptions {
  readonly subject: Subject;
  readonly names?: Partial<SubjectAltNames>;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** A PEM certificate request signed by the private key it is for. */
export const createCertificateRequest = (options: CertificateRequestOptions): string =>
  pem('CERTIFICATE REQUEST', encodeCertificateRequest(options));

/** `createCertificateRequest` in DER. */
export function encodeCertificateRequest(options: CertificateRequestOptions): Buffer {
  const extensions = hasNames(options.names)
    ? [
        der.sequence(
          der.oid(oids.extensionRequest),
          der.encode(der.tags.set, der.sequence(extension(oids.subjectAltName, encodeAltNames(options.names)))),
        ),
      ]
    : [];
  const info = der.sequence(
    der.integer(Buffer.from([0])),
    encodeName(options.subject),
    spkiOf(options.publicKey),
    der.encode(0xa0, ...extensions),
  );
  return signed(info, options.privateKey);
}
