import type { Clock } from '../../utils/clock.ts';
import type { CaBundle } from './ca-bundle.ts';
import type { Credentials, PeerCertificate } from './credentials.ts';
import type { FrontProxies } from './front-proxy.ts';
import type { UserInfo } from './user.ts';
import { extraKeys } from './users.ts';

export interface ClientCertificatesOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** --client-ca-file; absent: whoever TLS trusts. */
  readonly clients?: CaBundle;
  readonly frontProxies?: FrontProxies;
}

/** A handshake that was under way when authorities were replaced may have been judged by those before. Milliseconds. */
const HANDSHAKE_MS = 10_000;

const UNTRUSTED = 'the client certificate is not signed by a trusted CA or has expired';
const ENDED = 'the client certificate expired after the connection was established';

/**
 * Who a client is by the certificate of its connection. TLS judges a certificate once, when the connection is made;
 * here it is asked about at every request, for certificates end and authorities are replaced while connections stand.
 */
export class ClientCertificates {
  readonly #options: ClientCertificatesOptions;
  readonly #ends = new WeakMap<PeerCertificate, number>();
  readonly #users = new WeakMap<PeerCertificate, UserInfo | string | undefined>();

  constructor(options: ClientCertificatesOptions) {
    this.#options = options;
  }

  /** The user, or why the certificate makes none; undefined: there is no certificate, or it names nobody. */
  userOf({ headers, peerCertificate: shown, verified, connected }: Credentials): UserInfo | string | undefined {
    if (shown?.subject === undefined) return undefined;
    if (!verified) return UNTRUSTED;
    const { clock, frontProxies } = this.#options;
    const now = clock.now();
    if (now >= this.#endOf(shown)) return ENDED;
    const isProxy = frontProxies?.signed(shown, now) ?? false;
    const user = isProxy ? frontProxies?.user(headers, shown) : undefined;
    if (user) return user;
    return this.#isClient(shown, now, isProxy, connected) ? this.#userOfSubject(shown) : UNTRUSTED;
  }

  #isClient(shown: PeerCertificate, now: number, isProxy: boolean, connected = Number.POSITIVE_INFINITY): boolean {
    const { clients, frontProxies } = this.#options;
    if (!clients) return !isProxy;
    const end = clients.endOfSigner(shown);
    if (end !== undefined) return now < end;
    // Others may have been shown that lead from it to its authority. TLS knows them and tells nobody; what it found
    // counts unless it may have found them to lead to a front proxy's authority, or to one that is trusted no longer.
    return !isProxy && !frontProxies?.hasOthers && connected > clients.since + HANDSHAKE_MS;
  }

  /** One object for all requests of a connection. */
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

/** The attribute of a subject that says which of all users of a name it is: the CNCF's arc, Kubernetes' number. */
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
