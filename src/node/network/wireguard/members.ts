// What Nodes say about WireGuard, and which of their claims count.

import { createPublicKey, diffieHellman, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { CONTROL_PLANE_LABEL } from '../../../kube/api/contracts/control-plane-label.ts';
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import { isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import { canonicalAddress, familyOf, isHostLocal, joinHostPort, rangesContain } from '../../../lib/net/ip.ts';
import { overlap } from '../../dataplane/range-conflicts.ts';
import { isInCluster, type Peer, peerOf } from '../peers.ts';

/** The agent writes these on its Node. The lists are node names, separated by commas. */
export const REPORT_ANNOTATIONS = {
  publicKey: 'wireguard.skiff.dev/public-key',
  relays: 'wireguard.skiff.dev/relays',
  relayed: 'wireguard.skiff.dev/relayed-peers',
  unreachable: 'wireguard.skiff.dev/unreachable-peers',
  error: 'wireguard.skiff.dev/error',
} as const;

/** An administrator writes these. The agent removes the second one when it has a new key. */
export const ENDPOINT_ANNOTATION = 'wireguard.skiff.dev/endpoint';
export const ROTATE_ANNOTATION = 'wireguard.skiff.dev/rotate-key';

/** A relay sees the traffic that it forwards. NodeRestriction keeps a node from giving itself either label. */
export const RELAY_LABEL = 'node-role.kubernetes.io/wireguard-relay';

export interface Endpoint {
  readonly address: string;
  /** Default: the cluster's WireGuard port. */
  readonly port?: number;
}

export interface Member extends Peer {
  readonly name: string;
  readonly created: string;
  /** Unchecked; see `isPublicKey`. */
  readonly publicKey: string | undefined;
  /** Where it may listen, the likeliest first. */
  readonly endpoints: readonly Endpoint[];
  readonly isControlPlane: boolean;
  readonly canRelay: boolean;
  /** The relays that it has a session with. */
  readonly relays: readonly string[];
}

/** Undefined for a simulated node. */
export function memberOf(node: Node): Member | undefined {
  const peer = peerOf(node);
  if (!peer) return undefined;
  const { name, creationTimestamp: created, labels = {}, annotations = {} } = node.metadata;
  const external = (node.status.addresses ?? []).filter(({ type }) => type === 'ExternalIP').slice(0, 2);
  const endpoints = [annotations[ENDPOINT_ANNOTATION], ...peer.addresses, ...external.map(({ address }) => address)];
  const isControlPlane = CONTROL_PLANE_LABEL in labels;
  return {
    ...peer,
    name,
    created,
    publicKey: annotations[REPORT_ANNOTATIONS.publicKey],
    endpoints: endpoints.flatMap((text) => parseEndpoint(text ?? '') ?? []),
    isControlPlane,
    canRelay: (isControlPlane || RELAY_LABEL in labels) && isConditionTrue(node.status.conditions, 'Ready'),
    relays: namesIn(annotations[REPORT_ANNOTATIONS.relays]),
  };
}

/** The longest list of names in an annotation. */
export const MAX_NAMES = 20;

export const namesIn = (list = ''): string[] =>
  list.split(',', MAX_NAMES).filter((name) => /^[\w.-]{1,253}$/.test(name));

/** "IP", "IP:PORT" or "[IP]:PORT". */
export function parseEndpoint(text: string): Endpoint | undefined {
  const [, bracketed, plain, port] = /^(?:\[([\da-f:]+)\]|([\d.]+)):([1-9]\d{0,4})$/i.exec(text) ?? [];
  const address = bracketed ?? plain ?? text;
  if (!/^[\da-f:.]+$/i.test(address) || !familyOf(address) || isHostLocal(address) || Number(port) > 65_535)
    return undefined;
  return { address: canonicalAddress(address), ...(port && { port: Number(port) }) };
}

export const formatEndpoint = ({ address, port }: Endpoint, defaultPort: number): string =>
  joinHostPort(address, port ?? defaultPort);

let probeKey: KeyObject | undefined;

/** Whether `text` is a usable Curve25519 key. One bad key would make `wg` refuse the configuration of all peers. */
export function isPublicKey(text: string | undefined): text is string {
  if (text?.length !== 44) return false;
  const bytes = Buffer.from(text, 'base64');
  if (bytes.length !== 32 || bytes.toString('base64') !== text) return false;
  probeKey ??= generateKeyPairSync('x25519').privateKey;
  try {
    const publicKey = createPublicKey({
      format: 'jwk',
      key: { kty: 'OKP', crv: 'X25519', x: bytes.toString('base64url') },
    });
    // Throws for a point of low order.
    diffieHellman({ privateKey: probeKey, publicKey });
    return true;
  } catch {
    return false;
  }
}

export interface LocalClaims {
  readonly name: string;
  readonly clusterCIDRs: readonly string[];
  /** This node's, which no peer can take. */
  readonly podCIDRs: readonly string[];
  readonly addresses: readonly string[];
}

/**
 * The other nodes by name, without the claims that do not count. A Node's pod CIDRs never change, so of two that
 * overlap the older Node's is the real one. Several peers may still list one address: see peer-planner.ts.
 */
export function acceptClaims(members: readonly Member[], local: LocalClaims): Member[] {
  const { clusterCIDRs } = local;
  const taken = [...local.podCIDRs];
  const isUsable = (address: string) =>
    !isHostLocal(address) && !rangesContain(clusterCIDRs, address) && !local.addresses.includes(address);
  const byName = (a: Member, b: Member) => (a.name < b.name ? -1 : 1);
  return members
    .filter(({ name }) => name !== local.name)
    .sort((a, b) => a.created.localeCompare(b.created) || byName(a, b))
    .map((member) => {
      const podCIDRs = member.podCIDRs.filter(
        (cidr) => isInCluster(clusterCIDRs, cidr) && !taken.some((other) => overlap(other, cidr)),
      );
      taken.push(...podCIDRs);
      return {
        ...member,
        podCIDRs,
        publicKey: isPublicKey(member.publicKey) ? member.publicKey : undefined,
        addresses: member.addresses.filter(isUsable),
        endpoints: member.endpoints.filter(({ address }) => !rangesContain(clusterCIDRs, address)),
      };
    })
    .sort(byName);
}
