export type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

/** What TLS knows of the client: node:tls' DetailedPeerCertificate has this shape. */
export interface PeerCertificate {
  /** By the short names of attributes (CN, O), or their object identifiers. */
  readonly subject?: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** "Dec 24 12:00:00 2036 GMT" */
  readonly valid_to?: string;
  /** DER. */
  readonly raw?: Uint8Array;
  /** Colon-separated hexadecimal SHA-256. */
  readonly fingerprint256?: string;
}

export interface Credentials {
  /** Names in lower case. */
  readonly headers: Headers;
  readonly peerCertificate?: PeerCertificate;
  /** Whether TLS found the certificate to be signed by an authority, for clients, and in date, when it connected. */
  readonly verified: boolean;
  /** When that was (`performance.now()`); absent: just now. */
  readonly connected?: number;
  /** Of the request's URL, as sent. */
  readonly path: string;
}
