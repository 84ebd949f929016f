// Decides who owns each host.
import type { Hostname, ObjectRef } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import { isTrustedSolver } from './acme.ts';
import { GATEWAY, type HostOwners, SHARE_ANNOTATION } from './host-owners.ts';
import { type HostUse, sharesWith } from './host-rules.ts';
import type { RouteHost } from './route-hosts.ts';

interface Claim {
  /** A namespace, or `GATEWAY`. */
  readonly owner: string;
  readonly source: ObjectRef;
  readonly created: string;
}

interface Reservation {
  readonly source: ObjectRef;
  allows(claim: Claim): boolean;
}

export interface Ownership {
  /** The key "" is for rules without a host. */
  readonly owners: ReadonlyMap<Hostname, string>;
  /** Hosts that are left to a wildcard, with its Ingress. */
  readonly reserved: ReadonlyMap<Hostname, ObjectRef>;
}

export const wildcardOf = (host: string): Hostname => host.replace(/^[^.]*/, '?');

export const reservedMessage = (host: Hostname, { namespace, name }: ObjectRef, applicant: string): string =>
  `Host ${host} is not served: the wildcard of the Ingress ${namespace}/${name} reserves it. Its owner can add the annotation ${SHARE_ANNOTATION}: ${applicant}.`;

/** A recorded owner keeps its host. Any other host goes to the oldest claim that no wildcard excludes. */
export function decideOwners(
  uses: ReadonlyMap<Hostname | undefined, HostUse>,
  routes: ReadonlyMap<Hostname | undefined, RouteHost>,
  recorded: HostOwners,
  settings: Settings,
): Ownership {
  const owners = new Map<Hostname, string>();
  const reserved = new Map<Hostname, ObjectRef>();
  const reservations = new Map<Hostname, Reservation>();
  const all = [...new Set([...uses.keys(), ...routes.keys()])];
  const { wildcards = [], others = [] } = Object.groupBy(all, (host) => (host?.[0] === '?' ? 'wildcards' : 'others'));
  for (const hostname of [...wildcards, ...others]) {
    const host = hostname ?? '';
    const use = uses.get(hostname);
    const claims = claimsOf(use, routes.get(hostname), settings);
    // A Gateway's wildcard is less specific than an Ingress's.
    const reservation = /^[^*?]/.test(host) ? reservations.get(wildcardOf(host)) : undefined;
    const winner =
      claims.find(({ owner }) => owner === recorded.get(host)) ??
      claims.find((claim) => reservation?.allows(claim) ?? true);
    if (!winner) {
      if (reservation && claims.length > 0) reserved.set(host, reservation.source);
      continue;
    }
    const { owner } = winner;
    owners.set(host, owner);
    const reserving = use?.ingresses.find(({ source, reservesHosts }) => reservesHosts && source.namespace === owner);
    if (!use || !reserving || host[0] !== '?' || settings.shareHosts) continue;
    const isShared = sharesWith(use, owner);
    // Once the wildcard is recorded, a host that is not recorded came later, however old its object is.
    const since = recorded.get(host) === owner ? '' : winner.created;
    reservations.set(host, {
      source: reserving.source,
      allows: ({ source, created }) => isShared(source.namespace) || created < since,
    });
  }
  return { owners, reserved };
}

/** Oldest first. A solver that may answer for any host claims none. */
function claimsOf(use: HostUse | undefined, route: RouteHost | undefined, settings: Settings): Claim[] {
  const claims = (use?.ingresses ?? [])
    .filter((ingress) => !isTrustedSolver(ingress, settings))
    .map(({ source, created }): Claim => ({ owner: source.namespace, source, created }));
  if (!route) return claims;
  const later = claims.findIndex(({ created }) => created > route.created);
  const { source, created } = route;
  return claims.toSpliced(later < 0 ? claims.length : later, 0, { owner: GATEWAY, source, created });
}
