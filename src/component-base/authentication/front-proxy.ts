import type { CaBundle } from './ca-bundle.ts';
import type { Headers, PeerCertificate } from './credentials.ts';
import type { UserInfo } from './user.ts';

/** Where front proxies say who the client is. Of users and uids the first header with a value counts, of groups all do. */
export interface RequestHeaders {
  readonly username: readonly string[];
  readonly uid: readonly string[];
  readonly group: readonly string[];
  /** What headers begin with that tell more. */
  readonly extraPrefix: readonly string[];
}

/** What Kubernetes' own servers send and read. */
export const standardRequestHeaders: RequestHeaders = {
  username: ['X-Remote-User'],
  uid: ['X-Remote-Uid'],
  group: ['X-Remote-Group'],
  extraPrefix: ['X-Remote-Extra-'],
};

export interface FrontProxyOptions {
  /** Who signs the certificates of front proxies (--requestheader-client-ca-file). */
  readonly authorities: CaBundle;
  /** Whether others than this server sign with them: certificates may then come through authorities in between. */
  readonly hasOthers: boolean;
  /** Common names that count (--requestheader-allowed-names); empty: all. */
  readonly allowedNames: readonly string[];
  readonly headers: RequestHeaders;
}

/**
 * Servers before this one that found out who the client is: their certificates are of an authority of their own, and
 * make nobody a user; the user stands in headers.
 * https://kubernetes.io/docs/reference/access-authn-authz/authentication/#authenticating-proxy
 */
export class FrontProxies {
  readonly #authorities: CaBundle;
  readonly #allowedNames: ReadonlySet<string>;
  /** In lower case, as requests have them. */
  readonly #headers: RequestHeaders;
  readonly hasOthers: boolean;

  constructor({ authorities, hasOthers, allowedNames, headers }: FrontProxyOptions) {
    this.#authorities = authorities;
    this.hasOthers = hasOthers;
    this.#allowedNames = new Set(allowedNames);
    this.#headers = {
      username: headers.username.map(lower),
      uid: headers.uid.map(lower),
      group: headers.group.map(lower),
      extraPrefix: headers.extraPrefix.map(lower),
    };
  }

  /** Whether this reads a header (in lower case). */
  readonly reads = (header: string): boolean => {
    const { username, uid, group, extraPrefix } = this.#headers;
    return [...username, ...uid, ...group].includes(header) || extraPrefix.some((prefix) => header.startsWith(prefix));
  };

  /** Whether a certificate, which TLS has found to be good, is of these authorities. */
  signed(certificate: PeerCertificate, now: number): boolean {
    return now < (this.#authorities.endOfSigner(certificate) ?? Number.NEGATIVE_INFINITY);
  }

  /** The user whom a front proxy names; undefined for all who are none, or name nobody. */
  user(headers: Headers, { subject }: PeerCertificate): UserInfo | undefined {
    const first = (names: readonly string[]) => names.map((header) => values(headers[header])[0]).find(Boolean);
    const name = first(this.#headers.username);
    const commonName = [subject?.CN ?? []].flat().at(-1) ?? '';
    if (!name || (this.#allowedNames.size > 0 && !this.#allowedNames.has(commonName))) return undefined;
    const uid = first(this.#headers.uid);
    const groups = this.#headers.group.flatMap((header) => values(headers[header]));
    const extra = new Map<string, string[]>();
    for (const prefix of this.#headers.extraPrefix) {
      for (const [header, value] of Object.entries(headers)) {
        if (!header.startsWith(prefix)) continue;
        const key = unescaped(header.slice(prefix.length));
        extra.set(key, [...(extra.get(key) ?? []), ...values(value)]);
      }
    }
    return { name, ...(uid && { uid }), groups, ...(extra.size > 0 && { extra: Object.fromEntries(extra) }) };
  }
}

const lower = (name: string): string => name.trim().toLowerCase();

/** The servers keep repeated ones of these headers apart: a comma belongs to a name. */
const values = (header: string | readonly string[] | undefined): string[] =>
  [header ?? []]
    .flat()
    .map((value) => Buffer.from(value, 'latin1').toString('utf8'))
    .filter((value) => value !== '');

/** Keys have what a header's name may not have as %XX. */
function unescaped(key: string): string {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
