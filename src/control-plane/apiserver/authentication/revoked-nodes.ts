import type { PeerCertificate } from '../../../kube/component-base/authentication/credentials.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { extraKeys } from '../../../kube/component-base/authentication/users.ts';

/**
 * A node can have any number of certificates, and their dates depend on clocks. So all certificates for its name are
 * refused, except those whose serial number has a prefix that was chosen after it lost access.
 */
export interface RevokedNode {
  readonly name: string;
  /** Of its Node, which the tokens of its pods name. */
  readonly uid?: string;
  /** Hexadecimal, in capitals. Until it is set, nobody may use the name. */
  readonly serialPrefix?: string;
}

const USER_PREFIX = 'system:node:';

/** The nodes that were retired. */
export class RevokedNodes {
  #byUser = new Map<string, RevokedNode>();
  #uids = new Set<string | undefined>();

  replace(nodes: readonly RevokedNode[]): void {
    this.#byUser = new Map(nodes.map((node) => [USER_PREFIX + node.name, node]));
    this.#uids = new Set(nodes.flatMap(({ uid }) => uid ?? []));
  }

  /** What the serial number of a new certificate for this user must start with. */
  serialPrefixOf(user: string): string | undefined {
    return this.#byUser.get(user)?.serialPrefix;
  }

  refusesCertificate(certificate: PeerCertificate | undefined): boolean {
    if (this.#byUser.size === 0) return false;
    const names = certificate?.subject?.CN;
    const node = this.#byUser.get((typeof names === 'string' ? names : names?.at(-1)) ?? '');
    return node !== undefined && !(node.serialPrefix && certificate?.serialNumber?.startsWith(node.serialPrefix));
  }

  /** Whether a bearer token's owner is a retired node, or one of its pods. */
  refusesOwner({ name, extra }: UserInfo): boolean {
    if (this.#byUser.size === 0) return false;
    const node = this.#byUser.get(name);
    return node ? !node.serialPrefix : this.#uids.has(extra?.[extraKeys.nodeUid]?.[0]);
  }
}
