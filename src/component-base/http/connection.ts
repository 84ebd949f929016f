import type { TLSSocket } from 'node:tls';
import type { PeerCertificate } from '../authentication/credentials.ts';

/** One TLS connection, shared by all its requests. */
export class Connection {
  static readonly #all = new WeakMap<object, Connection>();
  readonly socket: TLSSocket;
  readonly remoteAddress: string;
  /** Since when the handshake is done (`performance.now()`). */
  readonly since = performance.now();
  /** Further headers in which front proxies name users. */
  readonly proxyHeaders: HeaderTest | undefined;
  /** Asks the client to send no more on this connection; what is under way is answered. Only HTTP/2 can. */
  retire: (() => void) | undefined;
  #peer: PeerCertificate | undefined | null = null;

  constructor(socket: TLSSocket, proxyHeaders?: HeaderTest) {
    this.socket = socket;
    this.remoteAddress = socket.remoteAddress ?? '';
    this.proxyHeaders = proxyHeaders;
    Connection.#all.set(socket, this);
  }

  /** That of a socket which another protocol's server has handed on. */
  static of(socket: TLSSocket): Connection {
    return Connection.#all.get(socket) ?? new Connection(socket);
  }

  /**
   * Whether a header (in lower case) says who the client is. Its values may hold commas, and no server behind this one
   * is to see what a client has said in it.
   */
  identifies(header: string): boolean {
    return identityHeader.test(header) || (this.proxyHeaders?.(header) ?? false);
  }

  /** The client's certificate was signed by an authority that was trusted when the connection was made. */
  get verified(): boolean {
    return this.socket.authorized;
  }

  /** The certificate that the client showed, whether or not it is to be trusted. */
  get peerCertificate(): PeerCertificate | undefined {
    if (this.#peer === null) {
      const certificate = this.socket.getPeerCertificate();
      this.#peer = certificate?.raw ? certificate : undefined;
    }
    return this.#peer;
  }
}

/** Says yes to some headers, which it is given in lower case. */
export type HeaderTest = (header: string) => boolean;

/** Headers by which users act as others, and those in which front proxies name users. */
const identityHeader = /^(?:impersonate-|x-remote-)/;
