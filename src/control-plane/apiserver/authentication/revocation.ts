import type { ClientCertificates } from '../../../kube/component-base/authentication/client-certificates.ts';
import type { Credentials, Headers } from '../../../kube/component-base/authentication/credentials.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { bearerToken } from './authenticator.ts';
import { type RevokedNode, RevokedNodes } from './revoked-nodes.ts';
import type { ServiceAccountTokens } from './service-account-tokens.ts';

/** Withdraws credentials from a running server, and tells which open connections depend on them. */
export class Revocation {
  readonly nodes = new RevokedNodes();
  readonly #certificates: ClientCertificates;
  readonly #tokens: ServiceAccountTokens;
  readonly #listeners: (() => void)[] = [];

  constructor(certificates: ClientCertificates, tokens: ServiceAccountTokens) {
    this.#certificates = certificates;
    this.#tokens = tokens;
  }

  setNodes(nodes: readonly RevokedNode[]): void {
    this.nodes.replace(nodes);
    this.notify();
  }

  setSigningKey(key: string, previous: string): void {
    this.#tokens.setSigningKey(key, previous);
    this.notify();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Call it when the trusted CAs have changed. */
  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  endsConnection(credentials: Omit<Credentials, 'headers' | 'path'>): boolean {
    return this.nodes.refusesCertificate(credentials.peerCertificate) || this.#certificates.hasLostTrust(credentials);
  }

  /** A token that has merely expired does not end its request, as in Kubernetes. */
  endsRequest(headers: Headers, user: UserInfo): boolean {
    const token = bearerToken(headers);
    return token !== undefined && (this.nodes.refusesOwner(user) || this.#tokens.isUntrusted(token));
  }
}
