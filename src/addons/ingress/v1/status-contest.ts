import type { Ingress, IngressClass } from '../../../kube/api/networking/v1.gen.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';

/** Events expire after an hour. */
export const RETRY_MS = 3_000_000;

interface Written {
  /** The Ingress's generation and the cluster's classes at the first write. A change of either starts afresh. */
  readonly scope: string;
  readonly since: number;
  /** What Skiff last wrote, and the version that this gave. */
  readonly addresses: string;
  readonly version: bigint;
  readonly repairs: number;
}

/** Notices another controller that also writes the addresses of an Ingress, so that the two do not alternate without end. */
export class StatusContest {
  readonly #written = new Map<string, Written>();
  #classes = '';
  #now = 0;

  /** Before each round of writes. */
  begin(ingresses: readonly Ingress[], classes: readonly IngressClass[], now: number): void {
    this.#classes = classes.map(({ metadata }) => metadata.uid).join();
    this.#now = now;
    const scopes = new Map(ingresses.map((one) => [one.metadata.uid, this.#scopeOf(one)]));
    for (const [uid, { scope, since }] of this.#written)
      if (scopes.get(uid) !== scope || now - since >= RETRY_MS) this.#written.delete(uid);
  }

  /** The other writer's name, once it has replaced Skiff's addresses twice. The first time may be an accident. */
  rivalOf(ingress: Ingress): string | undefined {
    if (!this.#isOverwritten(ingress) || this.#written.get(ingress.metadata.uid)?.repairs === 0) return undefined;
    const owner = ingress.metadata.managedFields?.find(({ fieldsV1 }) =>
      fieldOf(fieldsV1, 'f:status', 'f:loadBalancer'),
    );
    return owner?.manager ?? 'unknown';
  }

  wrote(before: Ingress, after: Ingress): void {
    const known = this.#written.get(after.metadata.uid);
    this.#written.set(after.metadata.uid, {
      scope: this.#scopeOf(after),
      since: known?.since ?? this.#now,
      addresses: addressesOf(after),
      version: BigInt(after.metadata.resourceVersion),
      repairs: (known?.repairs ?? 0) + Number(this.#isOverwritten(before)),
    });
  }

  #isOverwritten(ingress: Ingress): boolean {
    const known = this.#written.get(ingress.metadata.uid);
    return (
      known !== undefined &&
      BigInt(ingress.metadata.resourceVersion) > known.version &&
      addressesOf(ingress) !== known.addresses
    );
  }

  #scopeOf({ metadata }: Ingress): string {
    return `${metadata.generation} ${this.#classes}`;
  }
}

const addressesOf = ({ status }: Ingress): string => JSON.stringify(status.loadBalancer.ingress ?? []);
