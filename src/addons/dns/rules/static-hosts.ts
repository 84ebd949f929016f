import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import type { ResourceRecord, Response } from '../protocol/response.ts';
import { RCODE, TYPE } from '../protocol/wire.ts';
import type { DnsConfig } from './config.ts';
import { longestZone, reverseAddress } from './names.ts';

/** Answers A, AAAA and PTR queries for the configured hosts. A name may start with the wildcard "*.". */
export class StaticHosts {
  readonly #addresses: DnsConfig['hosts'];
  /** By the domain that follows "*.". */
  readonly #wildcards = new Map<string, readonly string[]>();
  /** By address. */
  readonly #names = new Map<string, string[]>();
  readonly #ttl: number;

  /** A reverse lookup gets the first name of an address, unless `allNames` is set. */
  constructor(hosts: DnsConfig['hosts'], { ttl = 30, allNames = false } = {}) {
    this.#addresses = hosts;
    this.#ttl = ttl;
    for (const [name, addresses] of hosts) {
      if (name.startsWith('*.')) this.#wildcards.set(name.slice(2), addresses);
      else
        for (const names of addresses.map((address) => getOrCreate(this.#names, address, () => [])))
          if (allNames || names.length === 0) names.push(name);
    }
  }

  /** Undefined for other names and types. A host without an address of the queried family gets an empty answer. */
  answer(labels: readonly string[], type: number): Response | undefined {
    if (this.#addresses.size === 0) return undefined;
    const name = labels.join('.');
    const found = this.#records(name, labels, type);
    return (
      found && {
        rcode: RCODE.NOERROR,
        authoritative: true,
        answers: found.map((data) => ({ name, ttl: this.#ttl, data })),
      }
    );
  }

  #records(name: string, labels: readonly string[], type: number): ResourceRecord['data'][] | undefined {
    if (type === TYPE.PTR) {
      return this.#names.get(reverseAddress(labels) ?? '')?.map((target) => ({ type: 'PTR', target }));
    }
    if (type !== TYPE.A && type !== TYPE.AAAA) return undefined;
    const isV4 = type === TYPE.A;
    return (this.#addresses.get(name) ?? longestZone(this.#wildcards, labels.slice(1))?.value)
      ?.filter((address) => (familyOf(address) === 'IPv4') === isV4)
      .map((address) => ({ type: isV4 ? 'A' : 'AAAA', address }));
  }
}
