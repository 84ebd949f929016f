/**
 * A piece of an nftables table that belongs to one owner (a service, or the base). Values are nft's own language.
 * `elements` are keyed by `elementKey(set or map, element)`; the value is "" for an element of a set.
 */
export interface Fragment {
  /** Name to what follows it in braces: type, hook and priority; "" for a chain that is only jumped to. */
  readonly chains: ReadonlyMap<string, Chain>;
  /** Name to the declaration of sets and maps. */
  readonly sets: ReadonlyMap<string, SetDeclaration>;
  readonly elements: ReadonlyMap<string, string>;
}

export interface Chain {
  readonly hook?: string;
  readonly rules: readonly string[];
}

export interface SetDeclaration {
  readonly kind: 'set' | 'map';
  /** "type ipv4_addr; flags dynamic,timeout;" */
  readonly body: string;
  /** Its elements come from packets and outlive changes of the rules. */
  readonly dynamic?: boolean;
}

export function elementKey(set: string, element: string): string {
  return `${set}\0${element}`;
}
