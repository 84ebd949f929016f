import { balancerOwner, takeBackPatch } from '../../../kube/api/contracts/load-balancer.ts';
import type { Service, ServiceAccount } from '../../../kube/api/core/v1.gen.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { splitServiceAccountUsername } from '../../../kube/component-base/authentication/users.ts';
import type { Clock } from '../../../lib/async/clock.ts';

/** The other controller's head start on a new Service. Also outlasts the cached token of a deleted ServiceAccount. */
export const GRACE_MS = 15_000;

const BY_OWNER = 'service-lb.owner';
/** Stands for every Service whose owner is a ServiceAccount of another namespace, which a tenant's own cannot be. */
const CLUSTER_WIDE = '';

function ownerKeys(service: Service): string[] {
  const account = splitServiceAccountUsername(balancerOwner(service) ?? '');
  if (!account) return [];
  const key = `${account.namespace}/${account.name}`;
  return account.namespace === service.metadata.namespace ? [key] : [key, CLUSTER_WIDE];
}

/** Decides when a Service is left to another load balancer, such as MetalLB. That counts as installed while its ServiceAccount exists. */
export class OtherBalancers {
  readonly #services: Informer<Service>;
  readonly #accounts: Informer<ServiceAccount>;
  readonly #clock: Clock;
  /** When each Service's grace period ends. */
  readonly #deadlines = new Map<string, number>();

  constructor(services: Informer<Service>, accounts: Informer<ServiceAccount>, clock: Clock) {
    this.#services = services.addIndex(BY_OWNER, ownerKeys);
    this.#accounts = accounts;
    this.#clock = clock;
  }

  takenBy(account: ServiceAccount): readonly Service[] {
    return this.#services.store.byIndex(BY_OWNER, keyOf(account));
  }

  /** For a Service without an address of Skiff's: the milliseconds for which it is left alone, or "taken". */
  wait(service: Service): number | 'taken' {
    const key = keyOf(service);
    if (this.#isTaken(service)) {
      this.forget(key);
      return 'taken';
    }
    const mayBeTaken = () =>
      service.spec.loadBalancerClass === undefined &&
      this.#services.store.byIndex(BY_OWNER, CLUSTER_WIDE).some((other) => this.#isTaken(other));
    if (balancerOwner(service) === undefined && !mayBeTaken()) return 0;
    const now = this.#clock.now();
    const deadline = this.#deadlines.get(key) ?? now + GRACE_MS;
    this.#deadlines.set(key, deadline);
    return Math.max(0, deadline - now);
  }

  forget(key: string): void {
    this.#deadlines.delete(key);
  }

  #isTaken(service: Service): boolean {
    const owner = balancerOwner(service);
    const account = splitServiceAccountUsername(owner ?? '');
    return account ? this.#accounts.store.get(account.namespace, account.name) !== undefined : owner !== undefined;
  }
}

/** The event for a Service that another load balancer has taken. */
export function takenEvent(service: Service): { type: 'Normal' | 'Warning'; message: string } {
  const { namespace, name } = service.metadata;
  const owner = balancerOwner(service) ?? '';
  const hasAddress = Boolean(service.status.loadBalancer.ingress?.length);
  const cause = `Skiff leaves this Service to the load balancer that runs as ${owner}${hasAddress ? '' : ', which has given it no address'}.`;
  const remedy = splitServiceAccountUsername(owner)
    ? `${hasAddress ? '' : 'Check its address pools. '}Skiff serves the Service again once that ServiceAccount is deleted.`
    : `To return it to Skiff, run: kubectl patch service ${name} --namespace=${namespace} --subresource=status --type=merge --patch='${JSON.stringify(takeBackPatch)}'`;
  return { type: hasAddress ? 'Normal' : 'Warning', message: `${cause} ${remedy}` };
}
