export type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

/** A subset of node:tls' DetailedPeerCertificate. */
export interface PeerCertificate {
  /** Keyed by short attribute name (CN, O) or OID. */
  readonly subject?: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** "Dec 24 12:00:00 2036 GMT" */
  readonly valid_to?: string;
  /** Hexadecimal, in capitals. */
  readonly serialNumber?: string;
  /** DER. */
  readonly raw?: Uint8Array;
  /** Colon-separated hexadecimal SHA-256. */
  readonly fingerprint256?: string;
}

export interface Credentials {
  /** Names in lower case. */
  readonly headers: Headers;
  readonly peerCertificate?: PeerCertificate;
  /** Whether the TLS handshake verified the certificate's chain, client usage and validity period. */
  readonly verified: boolean;
  /** Time of the handshake (`performance.now()`). Default: now. */
  readonly connected?: number;
  /** The request's URL path, as sent. */
  readonly path: string;
}
