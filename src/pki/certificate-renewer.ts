import { type FSWatcher, watch } from 'node:fs';
import { deepEqual } from '../schema/json/equal.ts';
import type { Clock, Timer } from '../utils/async/clock.ts';
import type { Logger } from '../utils/log.ts';
import { type CertificateNames, type ClusterCertificates, ensureCertificates } from './certificates.ts';

/** However little the system tells of changed files. Milliseconds. */
const INTERVAL = 3_600_000;
/** Several events of one change are one. Milliseconds. */
const PAUSE = 50;

export interface CertificateRenewerOptions {
  readonly dir: string;
  readonly names: CertificateNames;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The cluster's certificates, kept good: looked at when their directory changes (`skiff certs rotate`) and once an hour,
 * made anew long before they end, and told to whoever uses them.
 */
export class CertificateRenewer {
  #options: CertificateRenewerOptions;
  readonly #listeners: ((certificates: ClusterCertificates) => void)[] = [];
  #current: ClusterCertificates;
  #watcher: FSWatcher | undefined;
  #timer: Timer;
  #soon: Timer | undefined;

  /** Throws where an authority is damaged or its time is over. */
  constructor(options: CertificateRenewerOptions) {
    this.#options = options;
    const { clock, dir, names } = options;
    this.#current = ensureCertificates(dir, names, clock, { log: options.log });
    this.#timer = clock.after(INTERVAL, () => this.#scheduleCheck());
    try {
      this.#watcher = watch(dir, { persistent: false }, () => {
        this.#soon ??= clock.after(PAUSE, () => {
          this.#soon = undefined;
          this.check();
        });
      });
      // Where the directory goes away, or the system has no watches left, there is still the clock.
      this.#watcher.on('error', () => this.#watcher?.close());
    } catch {
      this.#watcher = undefined;
    }
  }

  get current(): ClusterCertificates {
    return this.#current;
  }

  onChange(listener: (certificates: ClusterCertificates) => void): void {
    this.#listeners.push(listener);
  }

  /** Reissues the certificates whose names differ. */
  setNames(names: CertificateNames): void {
    this.#options = { ...this.#options, names };
    this.check();
  }

  /** Looks now. What cannot be read is logged, and what was stays in force. */
  check(): void {
    const { dir, names, clock, log } = this.#options;
    try {
      const found = ensureCertificates(dir, names, clock, { existing: true, log });
      if (deepEqual(found, this.#current)) return;
      const authority = found.ca.cert !== this.#current.ca.cert;
      this.#current = found;
      log.info(authority ? 'rotated the cluster CA' : 'certificates were renewed');
      for (const listener of this.#listeners) listener(found);
    } catch (error) {
      log.error({ err: error }, 'failed to check or renew certificates');
    }
  }

  stop(): void {
    this.#watcher?.close();
    this.#timer.stop();
    this.#soon?.stop();
  }

  #scheduleCheck(): void {
    this.check();
    this.#timer = this.#options.clock.after(INTERVAL, () => this.#scheduleCheck());
  }
}
