import { X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { KUBELET_CLIENT_USER } from '../component-base/authentication/users.ts';
import { DEFAULT_CLUSTER_DOMAIN } from '../component-base/cluster-domain.ts';
import type { Clock } from '../utils/async/clock.ts';
import { realClock } from '../utils/async/clock.ts';
import { makeDirectorySync } from '../utils/fs/make-directory.ts';
import { replaceFile } from '../utils/fs/replace-file.ts';
import type { Logger } from '../utils/log.ts';
import { createCertificate, generateKey, type KeyPair, privateKeyPem, type Subject } from '../utils/x509/x509.ts';
import type { ExtendedKeyUsage } from '../utils/x509/x509-usages.ts';
import { createCa, loadSigner, type Signer } from './ca.ts';
import { BACKDATE_MS, pkiReader, readPair, writePair } from './key-pairs.ts';
import { checkServiceAccountKey, PkiDamagedError, parsePrivateKey } from './pki-check.ts';

export const API_SERVER_COMMON_NAME = 'kube-apiserver';

const day = 86_400_000;
const leafLifetime = 365 * day;
/** A leaf is made anew when less than this is left of it. */
const renewBefore = 90 * day;

export interface CertificateNames {
  /** Besides "kubernetes", its service names and "localhost". */
  readonly hostnames: readonly string[];
  /** Besides 127.0.0.1 and ::1; the kubernetes service's IP belongs here. */
  readonly ips: readonly string[];
  /** Makes a node's client and serving certificates too. */
  readonly node?: { readonly name: string; readonly ips: readonly string[] };
  /** DNS domain of the cluster; default "cluster.local". */
  readonly clusterDomain?: string;
}

/** What a control plane needs to prove who it is, after https://kubernetes.io/docs/setup/best-practices/certificates/. */
export interface ClusterCertificates {
  /** Signs everything below but the front proxy's client. */
  readonly ca: KeyPair;
  /** PEM: `ca`, and those before it that are still trusted. */
  readonly caBundle: string;
  /** The API server's own. */
  readonly serving: KeyPair;
  /** Shows that a request comes from the aggregating API server (requestheader-client-ca). */
  readonly frontProxyCa: KeyPair;
  readonly frontProxyClient: KeyPair;
  /** Member of system:masters. */
  readonly admin: KeyPair;
  readonly controllerManager: KeyPair;
  readonly scheduler: KeyPair;
  /** Every node's service proxy, name server and routes. */
  readonly proxy: KeyPair;
  /** With which the API server calls kubelets. */
  readonly kubeletClient: KeyPair;
  /** The node's, where `names.node` was given. */
  readonly node?: { readonly client: KeyPair; readonly serving: KeyPair };
  /** PEM private key that signs service account tokens. */
  readonly serviceAccountKey: string;
}

export interface EnsureOptions {
  /** The cluster has been running: its CAs and service account key must exist, even if `dir` is empty. */
  readonly existing?: boolean;
  /** Told of damaged leaf certificates that were reissued. */
  readonly log?: Logger;
}

/**
 * Reads the cluster's certificates from `dir` and reissues leaves that are missing, damaged, about to expire, for other
 * names or from another CA. CAs and the service account key are created only for a new cluster; afterwards a problem
 * with them throws PkiDamagedError before any leaf is written. Files have mode 0600, the directory 0700.
 */
export function ensureCertificates(
  dir: string,
  names: CertificateNames,
  clock: Pick<Clock, 'now'> = realClock,
  { existing = false, log }: EnsureOptions = {},
): ClusterCertificates {
  if (existing && !existsSync(dir)) throw new PkiDamagedError(join(dir, 'ca.crt'), 'is missing');
  makeDirectorySync(dir, 0o700);
  // A change of mode is an event for who watches the directory, even where it changes nothing.
  if ((statSync(dir).mode & 0o777) !== 0o700) chmodSync(dir, 0o700);
  const now = clock.now();
  if (!existing && !hasIssuedLeaves(dir)) createSigningKeys(dir, now);
  const issuer = loadSigner(dir, 'ca', 'kubernetes', now);
  const frontProxy = loadSigner(dir, 'front-proxy-ca', 'front-proxy-ca', now);
  const serviceAccountKey = loadServiceAccountKey(dir);
  const leaf = (file: string, wanted: Leaf, signer = issuer) => ensureLeaf({ dir, now, log }, file, wanted, signer);
  const client = (commonName: string, ...organizations: string[]): Leaf => ({
    subject: { commonName, organizations },
    usage: 'client auth',
  });
  const { node } = names;
  return {
    ca: issuer.pair,
    caBundle: issuer.bundle,
    frontProxyCa: frontProxy.pair,
    serving: leaf('apiserver', {
      subject: { commonName: API_SERVER_COMMON_NAME, organizations: [] },
      usage: 'server auth',
      ...apiServerNames(names),
    }),
    frontProxyClient: leaf('front-proxy-client', client('front-proxy-client'), frontProxy),
    admin: leaf('admin', client('kubernetes-admin', 'system:masters')),
    controllerManager: leaf('controller-manager', client('system:kube-controller-manager')),
    scheduler: leaf('scheduler', client('system:kube-scheduler')),
    proxy: leaf('kube-proxy', client('system:kube-proxy')),
    kubeletClient: leaf('apiserver-kubelet-client', client(KUBELET_CLIENT_USER)),
    ...(node && {
      node: {
        client: leaf(`node-${node.name}-client`, client(`system:node:${node.name}`, 'system:nodes')),
        serving: leaf(`node-${node.name}-serving`, {
          subject: { commonName: `system:node:${node.name}`, organizations: ['system:nodes'] },
          usage: 'server auth',
          dns: [node.name],
          ips: node.ips,
        }),
      },
    }),
    serviceAccountKey,
  };
}

/** Hosts and addresses that the API server serves under. */
export function apiServerNames({ hostnames, ips, clusterDomain = DEFAULT_CLUSTER_DOMAIN }: CertificateNames): {
  readonly dns: readonly string[];
  readonly ips: readonly string[];
} {
  const service = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc'];
  return {
    dns: [...service, `kubernetes.default.svc.${clusterDomain}`, 'localhost', ...hostnames],
    ips: ['127.0.0.1', '::1', ...ips],
  };
}

interface Leaf {
  readonly subject: Subject;
  readonly usage: ExtendedKeyUsage;
  readonly dns?: readonly string[];
  readonly ips?: readonly string[];
}

function ensureLeaf(
  { dir, now, log }: { readonly dir: string; readonly now: number; readonly log?: Logger },
  file: string,
  wanted: Leaf,
  signer: Signer,
): KeyPair {
  const existing = readLeaf(dir, file, log);
  if (existing && isCurrent(existing, wanted, signer, now)) return withChain(existing, signer);
  const authority = signer.authority();
  const { publicKey, privateKey } = generateKey();
  const cert = createCertificate({
    subject: wanted.subject,
    publicKey,
    issuer: authority,
    signingKey: authority.key,
    notBefore: now - BACKDATE_MS,
    notAfter: Math.min(now + leafLifetime, authority.notAfter),
    usages: ['digital signature', 'key encipherment'],
    extendedUsages: [wanted.usage],
    names: { dns: unique(wanted.dns ?? []), ips: unique(wanted.ips ?? []) },
  });
  return withChain(writePair(dir, file, { cert, key: privateKeyPem(privateKey) }), signer);
}

/** What is shown to others, who may not know the newest authority yet. */
const withChain = ({ cert, key }: KeyPair, signer: Signer): KeyPair => ({ cert: `${cert}${signer.chain}`, key });

/** A leaf can always be reissued, so a damaged one counts as absent. */
function readLeaf(dir: string, file: string, log: Logger | undefined): KeyPair | undefined {
  const path = join(dir, file);
  try {
    const pair = readPair(dir, file);
    if (!pair || new X509Certificate(pair.cert).checkPrivateKey(parsePrivateKey(`${path}.key`, pair.key))) return pair;
  } catch {
    // Reported below, like a mismatched pair.
  }
  log?.warn(`${path}.crt and ${path}.key are not a valid key pair; issuing a new certificate`);
  return undefined;
}

function isCurrent(pair: KeyPair, wanted: Leaf, signer: Signer, now: number): boolean {
  const certificate = new X509Certificate(pair.cert);
  const end = certificate.validToDate.getTime();
  // Near the authority's own end nothing longer can be had.
  if (end - now < renewBefore && end < signer.certificate.validToDate.getTime()) return false;
  if (end <= now || !certificate.checkIssued(signer.certificate) || !certificate.verify(signer.certificate.publicKey))
    return false;
  const { commonName, organizations } = wanted.subject;
  const subject = [...organizations.map((o) => `O=${o}`), `CN=${commonName}`].join('\n');
  const names = [
    ...unique(wanted.dns ?? []).map((name) => `DNS:${name}`),
    ...unique(wanted.ips ?? []).map((ip) => `IP Address:${asOpenSsl(ip)}`),
  ];
  return certificate.subject === subject && (certificate.subjectAltName ?? '') === names.join(', ');
}

/** OpenSSL prints all eight groups of an IPv6 address, in capitals. */
function asOpenSsl(ip: string): string {
  if (!ip.includes(':')) return ip;
  const [head = '', tail] = new URL(`http://[${ip}]`).hostname.slice(1, -1).split('::');
  const left = head ? head.split(':') : [];
  const right = tail ? tail.split(':') : [];
  const zeros = tail === undefined ? [] : new Array<string>(8 - left.length - right.length).fill('0');
  return [...left, ...zeros, ...right].join(':').toUpperCase();
}

const unique = (list: readonly string[]): string[] => [...new Set(list)];

/** Leaves are issued after all signing keys exist, which tells an interrupted first start from a lost key. */
const hasIssuedLeaves = (dir: string): boolean =>
  ['apiserver.key', 'admin.key', 'kube-proxy.key'].some((name) => existsSync(join(dir, name)));

function createSigningKeys(dir: string, now: number): void {
  createCa(dir, 'ca', 'kubernetes', now);
  createCa(dir, 'front-proxy-ca', 'front-proxy-ca', now);
  if (['sa.key', 'sa.pub'].some((name) => existsSync(join(dir, name)))) return;
  replaceFile(join(dir, 'sa.key'), privateKeyPem(generateKey().privateKey));
}

function loadServiceAccountKey(dir: string): string {
  const publicKey = checkServiceAccountKey(dir, pkiReader(dir));
  const publicPath = join(dir, 'sa.pub');
  if (!existsSync(publicPath)) replaceFile(publicPath, publicKey.export({ type: 'spki', format: 'pem' }).toString());
  return readFileSync(join(dir, 'sa.key'), 'utf8');
}
