import { createPrivateKey, X509Certificate } from 'node:crypto';
import { chmodSync, existsSync, type FSWatcher, readFileSync, rmSync, watch } from 'node:fs';
import { join } from 'node:path';
import { type CertificateSigningRequest, certificatesigningrequests } from '../../../kube/api/certificates/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { Informer } from '../../../kube/client/informer.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import type { Logger } from '../../../lib/log.ts';
import {
  createCertificateRequest,
  generateKey,
  type KeyPair,
  privateKeyPem,
  type Subject,
  type SubjectAltNames,
} from '../../../lib/x509/x509.ts';

type Usage = NonNullable<CertificateSigningRequest['spec']['usages']>[number];

export interface CertificateTemplate {
  readonly subject: Subject;
  readonly names: Pick<SubjectAltNames, 'dns' | 'ips'>;
}

export interface CertificateManagerOptions {
  /** The file is NAME-current.pem. */
  readonly name: string;
  readonly dir: string;
  readonly signerName: string;
  readonly usages: readonly Usage[];
  readonly template: CertificateTemplate;
  /** Called for each request. Uses other credentials while the certificate is missing or out of date. */
  readonly client: () => Client | Promise<Client>;
  /** False for a stored certificate that must not be used, such as one of another cluster. */
  readonly accepts?: (stored: KeyPair) => boolean;
  /** Annotations for a request that replaces a stored certificate which is out of date. */
  readonly annotateAfterExpiry?: (expired: KeyPair, request: string) => Record<string, string>;
  /** Called for each denied request. The manager retries unless it is stopped. */
  readonly onDenied?: (reason: string, message: string) => void;
  readonly clock: Clock;
  readonly log: Logger;
  /** In [0, 1). */
  readonly random: () => number;
}

/** How long a request waits for approval. */
const APPROVAL_TIMEOUT_MS = 15 * 60_000;
const INITIAL_BACKOFF_MS = 2_000;
const MAX_BACKOFF_MS = 60_000;
/** Timers stand still while the machine is suspended, so the date is checked again after this long. */
const MAX_SLEEP_MS = 10 * 60_000;
/** The first wait after a new certificate that is due at once, which means that this clock and the signer's differ. */
const INITIAL_SKEW_WAIT_MS = 15_000;

/**
 * Obtains a node certificate through a CertificateSigningRequest, stores it with its key in one file, and rotates it at
 * 70 to 90 % of its lifetime, or at once if it is not yet valid or the file NAME.rotate exists.
 * https://kubernetes.io/docs/tasks/tls/certificate-rotation/
 */
export class CertificateManager {
  readonly #options: CertificateManagerOptions;
  readonly #log: Logger;
  readonly #path: string;
  readonly #requestFile: string;
  #watcher: FSWatcher | undefined;
  #jumps: Timer | undefined;
  readonly #stopped = new AbortController();
  readonly #listeners: ((pair: KeyPair) => void)[] = [];
  #current: KeyPair | undefined;
  readonly #expired: KeyPair | undefined;
  #wake = new AbortController();
  #asked = false;
  #failures = 0;
  #template: CertificateTemplate;
  /** Aborted when the names change. */
  #renamed = new AbortController();
  #running: Promise<void> = Promise.resolve();

  /** Loads the stored certificate if it is still valid. */
  constructor(options: CertificateManagerOptions) {
    this.#options = options;
    this.#template = options.template;
    this.#log = options.log.child({ component: 'certificate-manager', certificate: options.name });
    this.#path = join(options.dir, `${options.name}-current.pem`);
    this.#requestFile = join(options.dir, `${options.name}.rotate`);
    makeDirectorySync(options.dir, 0o700);
    chmodSync(options.dir, 0o700);
    const stored = this.#read();
    if (stored && new X509Certificate(stored.cert).validToDate.getTime() > options.clock.now()) this.#current = stored;
    else this.#expired = stored;
  }

  get current(): KeyPair | undefined {
    return this.#current;
  }

  /** The latest certificate, even if it has expired. */
  get stored(): KeyPair | undefined {
    return this.#current ?? this.#expired;
  }

  /** How many requests have failed. */
  get failures(): number {
    return this.#failures;
  }

  /** Where certificate and key are stored, in PEM. */
  get path(): string {
    return this.#path;
  }

  onChange(listener: (pair: KeyPair) => void): void {
    this.#listeners.push(listener);
  }

  start(): void {
    const check = () => existsSync(this.#requestFile) && !this.#asked && this.renew();
    check();
    try {
      this.#watcher = watch(this.#options.dir, { persistent: false }, check).on('error', () => this.#watcher?.close());
    } catch {
      // Without inotify watches, the next start sees the request.
    }
    this.#jumps = this.#options.clock.onJump?.(() => this.#wake.abort());
    this.#running = this.#run();
  }

  /** Rotates now regardless of age, as after a CA change. */
  renew(): void {
    this.#asked = true;
    this.#wake.abort();
  }

  /** Requests a certificate for other names now. A pending request for the old names is abandoned. */
  setNames(names: CertificateTemplate['names']): void {
    this.#template = { ...this.#template, names };
    this.#renamed.abort();
    this.renew();
  }

  /** Resolves with the first certificate; rejects if the manager stops before that. */
  async first(): Promise<KeyPair> {
    if (this.#current) return this.#current;
    return new Promise((resolve, reject) => {
      this.onChange(resolve);
      this.#stopped.signal.addEventListener('abort', () =>
        reject(new Error('stopped before a certificate was issued')),
      );
    });
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#watcher?.close();
    this.#jumps?.stop();
    this.#wake.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options;
    let pause = INITIAL_BACKOFF_MS;
    let fraction = 0.7 + 0.2 * random();
    let skewWait = INITIAL_SKEW_WAIT_MS;
    while (!this.#stopped.signal.aborted) {
      // It only seemed expired to a clock that was ahead.
      if (!this.#current && this.#expired && untilDue(this.#expired, 1, clock.now()) > 0) this.#use(this.#expired);
      const wait = this.#current && !this.#asked ? untilDue(this.#current, fraction, clock.now()) : 0;
      if (wait > 0) {
        skewWait = INITIAL_SKEW_WAIT_MS;
        await this.#sleep(Math.min(wait, MAX_SLEEP_MS));
        continue;
      }
      this.#renamed = new AbortController();
      const signal = AbortSignal.any([this.#renamed.signal, this.#stopped.signal]);
      try {
        const pair = await this.#request(signal);
        if (!pair || this.#renamed.signal.aborted) continue;
        this.#store(pair);
        this.#asked = false;
        pause = INITIAL_BACKOFF_MS;
        fraction = 0.7 + 0.2 * random();
        if (untilDue(pair, fraction, clock.now()) > 0) continue;
        this.#log.warn("the new certificate is out of date here: this machine's clock differs from the server's");
        await this.#sleep(skewWait);
        skewWait = Math.min(skewWait * 2, MAX_SLEEP_MS);
      } catch (error) {
        if (this.#stopped.signal.aborted) return;
        this.#failures++;
        this.#log.warn({ err: error }, 'certificate request failed, retrying');
        if (!signal.aborted) await this.#sleep(pause);
        pause = Math.min(pause * 2, MAX_BACKOFF_MS);
      }
    }
  }

  #sleep(ms: number): Promise<void> {
    this.#wake = new AbortController();
    return this.#stopped.signal.aborted ? Promise.resolve() : this.#options.clock.sleep(ms, this.#wake.signal);
  }

  /** Undefined if the signal aborts. Throws if the request is denied or times out. */
  async #request(signal: AbortSignal): Promise<KeyPair | undefined> {
    const { client, clock, log, random, signerName, usages } = this.#options;
    const { publicKey, privateKey } = generateKey();
    const pem = createCertificateRequest({ ...this.#template, publicKey, privateKey });
    const request = Buffer.from(pem).toString('base64');
    const { stored } = this;
    const expired = stored && untilDue(stored, 1, clock.now()) <= 0 ? stored : undefined;
    const resource = (await client()).resource(certificatesigningrequests);
    const { metadata } = await resource.create('', {
      metadata: { generateName: 'csr-', annotations: expired && this.#options.annotateAfterExpiry?.(expired, request) },
      spec: { request, signerName, usages },
    });
    if (signal.aborted) return undefined;
    const { name } = metadata;
    const done = new AbortController();
    const informer = new Informer(resource, { fieldSelector: `metadata.name=${name}` }, { clock, log, random });
    try {
      const cert = await new Promise<string | undefined>((resolve, reject) => {
        const check = ({ status }: CertificateSigningRequest) => {
          if (status.certificate) return resolve(Buffer.from(status.certificate, 'base64').toString());
          const no = status.conditions?.find(({ type }) => type === 'Denied' || type === 'Failed');
          if (no?.type === 'Denied') this.#options.onDenied?.(no.reason ?? '', no.message ?? '');
          if (no) reject(new Error(`certificate request ${name} was ${no.type.toLowerCase()}: ${no.message ?? ''}`));
        };
        informer.addHandler({
          onAdd: check,
          onUpdate: (_, object) => check(object),
          onDelete: () => reject(new Error(`certificate request ${name} was deleted`)),
        });
        signal.addEventListener('abort', () => resolve(undefined), { signal: done.signal });
        void clock.sleep(APPROVAL_TIMEOUT_MS, done.signal).then(() => {
          if (!done.signal.aborted) reject(new Error(`certificate request ${name} was not approved within 15 minutes`));
        });
        informer.start();
      });
      return cert === undefined ? undefined : { cert, key: privateKeyPem(privateKey) };
    } finally {
      done.abort();
      informer.stop();
    }
  }

  #store(pair: KeyPair): void {
    if (!new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key)))
      throw new Error('the issued certificate does not match the private key');
    replaceFile(this.#path, `${pair.cert.trimEnd()}\n${pair.key}`);
    rmSync(this.#requestFile, { force: true });
    this.#log.info({ until: new X509Certificate(pair.cert).validToDate.toISOString() }, 'received a new certificate');
    this.#use(pair);
  }

  #use(pair: KeyPair): void {
    this.#current = pair;
    for (const listener of this.#listeners) listener(pair);
  }

  /** The stored certificate, unless it is corrupt or does not match the template. */
  #read(): KeyPair | undefined {
    const { template } = this.#options;
    try {
      const text = readFileSync(this.#path, 'utf8');
      const at = text.search(/-----BEGIN [A-Z ]*PRIVATE KEY-----/);
      const pair = { cert: text.slice(0, at), key: text.slice(at) };
      const certificate = new X509Certificate(pair.cert);
      const isGood =
        certificate.checkPrivateKey(createPrivateKey(pair.key)) &&
        (certificate.subject ?? '').split('\n').includes(`CN=${template.subject.commonName}`) &&
        template.names.dns.every((name) => certificate.checkHost(name) !== undefined) &&
        template.names.ips.every((ip) => certificate.checkIP(ip) !== undefined);
      return isGood && this.#options.accepts?.(pair) !== false ? pair : undefined;
    } catch {
      return undefined;
    }
  }
}

/** Milliseconds until the rotation; 0 for a certificate that is not yet valid. */
const untilDue = (pair: KeyPair, fraction: number, now: number): number =>
  now < rotationTime(pair, 0) ? 0 : rotationTime(pair, fraction) - now;

/** The time at `fraction` of the certificate's lifetime, in milliseconds since the epoch. */
export function rotationTime({ cert }: KeyPair, fraction: number): number {
  const { validFromDate, validToDate } = new X509Certificate(cert);
  return validFromDate.getTime() + fraction * (validToDate.getTime() - validFromDate.getTime());
}
