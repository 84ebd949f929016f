import type { Clock } from '../../../lib/async/clock.ts';
import type { CaBundle } from './ca-bundle.ts';
import type { Credentials, PeerCertificate } from './credentials.ts';
import type { FrontProxies } from './front-proxy.ts';
import type { UserInfo } from './user.ts';
import { extraKeys } from './users.ts';

export interface ClientCertificatesOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** --client-ca-file. If absent, every certificate that passed TLS verification is accepted. */
  readonly clients?: CaBundle;
  readonly frontProxies?: FrontProxies;
  /** Gets the seconds until the certificate expires, for each request with one that TLS verified. */
  readonly lifetimes?: { observe(seconds: number): void };
}

/** A handshake in progress during a CA rotation may have been verified against the old CAs. */
const HANDSHAKE_MS = 10_000;

const UNTRUSTED = 'the client certificate is not signed by a trusted CA or has expired';
const ENDED = 'the client certificate expired after the connection was established';

/**
 * X.509 client certificate authentication. TLS verifies a certificate only at the handshake. This checks it on every
 * request, because certificates expire and CAs rotate while connections stay open.
 */
export class ClientCertificates {
  readonly #options: ClientCertificatesOptions;
  readonly #ends = new WeakMap<PeerCertificate, number>();
  readonly #users = new WeakMap<PeerCertificate, UserInfo | string | undefined>();

  constructor(options: ClientCertificatesOptions) {
    this.#options = options;
  }

  /** Returns the user or an error message; undefined without a certificate or a common name. */
  userOf({ headers, peerCertificate: shown, verified, connected }: Credentials): UserInfo | string | undefined {
    if (shown?.subject === undefined) return undefined;
    if (!verified) return UNTRUSTED;
    const { clock, frontProxies, lifetimes } = this.#options;
    const now = clock.now();
    const end = this.#endOf(shown);
    lifetimes?.observe((end - now) / 1000);
    if (now >= end) return ENDED;
    const isProxy = frontProxies?.signed(shown, now) ?? false;
    const user = isProxy ? frontProxies?.user(headers, shown) : undefined;
    if (user) return user;
    return this.#isClient(shown, now, isProxy, connected) ? this.#userOfSubject(shown) : UNTRUSTED;
  }

  /** Whether the certificate passed the handshake, and its CA is no longer trusted. */
  hasLostTrust({ peerCertificate: shown, verified, connected }: Omit<Credentials, 'headers' | 'path'>): boolean {
    if (shown?.subject === undefined || !verified) return false;
    const { clock, frontProxies } = this.#options;
    const now = clock.now();
    return !frontProxies?.signed(shown, now) && !this.#isClient(shown, now, false, connected);
  }

  #isClient(shown: PeerCertificate, now: number, isProxy: boolean, connected = Number.POSITIVE_INFINITY): boolean {
    const { clients, frontProxies } = this.#options;
    if (!clients) return !isProxy;
    const end = clients.endOfSigner(shown);
    if (end !== undefined) return now < end;
    // The chain may have intermediate CAs, which TLS verified but does not expose. Accept its result unless the chain
    // could end at a front-proxy CA or at a CA that has since been removed.
    return !isProxy && !frontProxies?.hasOthers && connected > clients.since + HANDSHAKE_MS;
  }

  /** Cached, so that all requests of a connection share one UserInfo. */
  #userOfSubject(certificate: PeerCertificate): UserInfo | string | undefined {
    if (!this.#users.has(certificate)) this.#users.set(certificate, userOfSubject(certificate));
    return this.#users.get(certificate);
  }

  #endOf(certificate: PeerCertificate): number {
    const { valid_to: text } = certificate;
    if (text === undefined) return Number.POSITIVE_INFINITY;
    const end = this.#ends.get(certificate) ?? Date.parse(text);
    this.#ends.set(certificate, end);
    return end;
  }
}

const list = (value: string | readonly string[] | undefined): readonly string[] =>
  value === undefined ? [] : typeof value === 'string' ? [value] : value;

/** OID of the subject attribute that holds the user's UID, under the CNCF's arc. */
const UID = '1.3.6.1.4.1.57683.2';

/** The common name is the user, organizations are its groups. Undefined for a certificate without a common name. */
function userOfSubject({ subject, fingerprint256 }: PeerCertificate): UserInfo | string | undefined {
  const name = list(subject?.CN).at(-1);
  if (!name) return undefined;
  const uids = list(subject?.[UID]);
  if (uids.length > 1) return `expected 1 UID, but found multiple: ${uids.join(', ')}`;
  if (uids[0] === '') return 'UID cannot be an empty string';
  const id = fingerprint256?.replaceAll(':', '').toLowerCase();
  return {
    name,
    ...(uids[0] && { uid: uids[0] }),
    groups: list(subject?.O),
    ...(id && { extra: { [extraKeys.credentialId]: [`X509SHA256=${id}`] } }),
  };
}
