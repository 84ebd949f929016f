import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { groups, splitServiceAccountUsername } from '../../../kube/component-base/authentication/users.ts';
import type { Tenant } from '../../../lib/memory/memory-budget.ts';

/** Anonymous requests, and connections that have not sent a request. Addresses are too easy to multiply. */
export const unauthenticated: Tenant = { name: 'unauthenticated clients', isPrivileged: false };
/** The controllers, the scheduler and the add-ons of this process. */
export const inProcess: Tenant = { name: 'the server', isPrivileged: true };
/** One tenant, because they wait for the same watch events, which then count once. */
const nodes: Tenant = { name: 'nodes', isPrivileged: true };

const components: ReadonlySet<string> = new Set([
  'system:kube-controller-manager',
  'system:kube-scheduler',
  'system:kube-proxy',
]);

function classify(user: UserInfo): Tenant {
  if (user.groups.includes(groups.unauthenticated)) return unauthenticated;
  if (user.groups.includes(groups.masters)) return { name: `administrator ${user.name}`, isPrivileged: true };
  if (user.groups.includes(groups.nodes)) return nodes;
  // Whoever may create service accounts must not get a share for each.
  const namespace = splitServiceAccountUsername(user.name)?.namespace;
  if (namespace) return { name: `the service accounts of ${namespace}`, isPrivileged: namespace === 'kube-system' };
  return { name: `user ${user.name}`, isPrivileged: components.has(user.name) };
}

const known = new WeakMap<UserInfo, Tenant>();

/** Whose share of the memory in flight a user's requests take. */
export function tenantOf(user: UserInfo): Tenant {
  let tenant = known.get(user);
  if (!tenant) {
    tenant = classify(user);
    known.set(user, tenant);
  }
  return tenant;
}
