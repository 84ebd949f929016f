import { LruMap } from '../../../lib/collections/lru-map.ts';

/** A forgotten host keeps its ID. It is only not recognized if it detaches before it asks again. */
const TRACKED = 50_000;

/** Hashes by which a client is recognized after it has lost its ID. Each is "" if the client reports too little. */
export interface Fingerprint {
  /** The client's cross-project ID, with the processor and the operating system. */
  readonly installation: string;
  /** The host's name, address, processor, memory and operating system. */
  readonly machine: string;
}

export interface HostClaim extends Fingerprint {
  /** 0 for a client that has just attached. */
  readonly id: number;
  /** Counts the client's requests since it got its ID. */
  readonly sequence: number | undefined;
  /** Several clients may run on the machine, so `machine` does not identify this one. */
  readonly sharesMachine: boolean;
}

export interface HostIdentity {
  readonly id: number;
  /** The client must be told the ID, and then counts its requests from 0. */
  readonly isAssigned: boolean;
  /** The ID that it had before it detached or lost state. That ID's tasks are gone unless the client lists them. */
  readonly former?: number;
}

/** Tells an account's hosts apart, also when one is a copy of another or has lost its state. */
export class Hosts {
  readonly #sequences = new LruMap<string, number>(TRACKED);
  readonly #ids = new LruMap<string, number>(2 * TRACKED);
  readonly #newId: () => number;

  constructor(newId: () => number) {
    this.#newId = newId;
  }

  remember(account: string, id: number, { installation, machine }: Fingerprint): void {
    for (const hash of [installation, machine]) if (hash) this.#ids.set(`${account} ${hash}`, id);
  }

  identify(account: string, claim: HostClaim): HostIdentity {
    const identity = this.#identityOf(account, claim);
    this.#sequences.set(`${account} ${identity.id}`, identity.isAssigned ? -1 : (claim.sequence ?? -1));
    this.remember(account, identity.id, claim);
    return identity;
  }

  #identityOf(account: string, { id, sequence, installation, machine, sharesMachine }: HostClaim): HostIdentity {
    const sameMachine = sharesMachine ? undefined : this.#ids.get(`${account} ${machine}`);
    if (id === 0) {
      const known = this.#ids.get(`${account} ${installation}`) ?? sameMachine;
      return { id: known ?? this.#newId(), isAssigned: true, former: sharesMachine ? undefined : known };
    }
    const isStale = sequence !== undefined && sequence <= (this.#sequences.get(`${account} ${id}`) ?? -1);
    if (!isStale) return { id, isAssigned: false };
    // Even the same machine gets a new ID, so that two copies which report the same hardware are told apart.
    return { id: this.#newId(), isAssigned: true, former: sameMachine === id ? id : undefined };
  }
}
