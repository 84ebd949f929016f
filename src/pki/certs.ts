import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { matchesLayout, scanDataDir } from '../data-dir/layout.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { finishRotation, isRotating, isRotationRequested, requestRotation } from './ca.ts';

const day = 86_400_000;
/** Timeout and polling interval when waiting for a running server. */
const SERVER_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 50;

export interface CertificateStatus {
  /** Its name in `skiff certs rotate`. */
  readonly name: string;
  readonly subject: string;
  readonly signedBy: string;
  /** Milliseconds since the epoch. */
  readonly expires: number;
  /** Whole days until it expires. */
  readonly daysLeft: number;
  readonly isAuthority: boolean;
}

/** The cluster's certificates on this machine, CAs first. Throws if there is no cluster. */
export function certificateStatus(dataDir: string, now: number): CertificateStatus[] {
  const { certificates: dir, kubeletCertificates } = clusterPaths(dataDir);
  const own = files(dir)
    .filter((file) => file.endsWith('.crt') && !file.endsWith('-next.crt'))
    .map((file) => describe(join(dir, file), file.slice(0, -'.crt'.length), now));
  const kubelet = files(kubeletCertificates)
    .filter((file) => file.endsWith('-current.pem'))
    .map((file) => describe(join(kubeletCertificates, file), file.slice(0, -'-current.pem'.length), now));
  if (own.length + kubelet.length === 0) throw new Error(noCluster(dataDir));
  return [...own, ...kubelet].sort(
    (a, b) => Number(b.isAuthority) - Number(a.isAuthority) || (a.name < b.name ? -1 : 1),
  );
}

const noCluster = (dataDir: string) => `There are no certificates in ${dataDir}: start a cluster with "skiff up".`;

function files(dir: string): string[] {
  try {
    return readdirSync(dir);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return [];
    if (code === 'EACCES') throw new Error(`Permission denied reading ${dir}: try again with sudo.`);
    throw error;
  }
}

function describe(path: string, name: string, now: number): CertificateStatus {
  const { subject, issuer, validToDate, ca } = new X509Certificate(readFileSync(path));
  const expires = validToDate.getTime();
  return {
    name,
    subject: oneLine(subject),
    signedBy: oneLine(issuer).replace(/^CN=/, ''),
    expires,
    daysLeft: Math.floor((expires - now) / day),
    isAuthority: ca,
  };
}

const oneLine = (name: string | undefined) => (name ?? '').replaceAll('\n', ',');

/** Whether the running server has rotated, or the rotation waits for the next start. */
export type RotationOutcome = 'done' | 'at-next-start';

/**
 * Reissues the named certificates, by default all but the CAs. The old ones are not revoked and stay valid until they
 * expire. Throws for a name that is not a renewable certificate.
 */
export async function rotateCertificates(dataDir: string, names: readonly string[]): Promise<RotationOutcome> {
  const { certificates: dir } = clusterPaths(dataDir);
  // Renewal deletes the certificate, and the server reissues only its own.
  const issued = scanDataDir(dataDir, () => true)
    .filter(matchesLayout)
    .map(({ name }) => name);
  const leaves = certificateStatus(dataDir, Date.now())
    .filter(({ isAuthority, name }) => !isAuthority && issued.includes(`pki/${name}.crt`))
    .map(({ name }) => name);
  for (const name of names) {
    if (leaves.includes(name)) continue;
    if (/^(front-proxy-)?ca$/.test(name)) throw new Error(`"${name}" is a CA: run skiff certs rotate --ca`);
    throw new Error(`Unknown certificate "${name}": choose one of ${leaves.join(', ')}.`);
  }
  const chosen = (names.length > 0 ? names : leaves).map((name) => join(dir, `${name}.crt`));
  // The server reissues a missing certificate, now or at its next start.
  for (const path of chosen) rmSync(path, { force: true });
  return eventually(() => chosen.every((path) => exists(path)));
}

/** Requests a new CA, which signs all new certificates while the previous one is still trusted. */
export function rotateCa(dataDir: string): Promise<RotationOutcome> {
  const { certificates: dir } = clusterPaths(dataDir);
  requestRotation(dir, 'ca');
  return eventually(() => !isRotationRequested(dir, 'ca'));
}

/** Stops trusting the previous CA. Throws if there is none. */
export function finishCaRotation(dataDir: string): void {
  const { certificates: dir } = clusterPaths(dataDir);
  if (!isRotating(dir, 'ca')) throw new Error('No CA rotation is in progress.');
  finishRotation(dir, 'ca');
}

export function isCaRotating(dataDir: string): boolean {
  return isRotating(clusterPaths(dataDir).certificates, 'ca');
}

const exists = (path: string): boolean => statSync(path, { throwIfNoEntry: false }) !== undefined;

async function eventually(isDone: () => boolean): Promise<RotationOutcome> {
  for (let waited = 0; waited < SERVER_TIMEOUT_MS; waited += POLL_INTERVAL_MS) {
    if (isDone()) return 'done';
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  return 'at-next-start';
}
