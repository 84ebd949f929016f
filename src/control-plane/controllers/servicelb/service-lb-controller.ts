import { INGRESS_STATUS, ingressPorts } from '../../../kube/api/contracts/ingress-status.ts';
import {
  balancerOwner,
  LOAD_BALANCER_FINALIZER as FINALIZER,
  LOAD_BALANCER_NODE_ANNOTATION,
  LOAD_BALANCER_OWNER_ANNOTATION,
  wantsLoadBalancer,
} from '../../../kube/api/contracts/load-balancer.ts';
import type { LoadBalancerAddresses } from '../../../kube/api/contracts/load-balancer-addresses.ts';
import { PORT_GRANTS } from '../../../kube/api/contracts/port-grants.ts';
import {
  type ConfigMap,
  configmaps,
  type Node,
  nodes,
  type Service,
  type ServiceAccount,
  serviceaccounts,
  services,
} from '../../../kube/api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../../kube/api/discovery/v1.gen.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import {
  type Assignment,
  type AssignmentContext,
  allAddresses,
  assign,
  loadBalancerNode,
  reservedPorts,
} from './assignment.ts';
import { OtherBalancers, takenEvent } from './other-balancers.ts';

const SERVICE_NAME = 'kubernetes.io/service-name';
const BALANCED = 'service-lb.balanced';

/**
 * Assigns addresses to LoadBalancer Services without a cloud provider: one from the configured range, which a node
 * holds, or the nodes' own. Events, finalizer and status match the cloud providers' service controller.
 * https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
export function startServiceLbController(context: ControllerContext): ControllerHandle {
  const controller = new ServiceLbController(context);
  return startReconciler(context, {
    name: 'service',
    // Concurrent workers could assign the same address.
    workers: 1,
    waitFor: [
      controller.services,
      controller.nodes,
      controller.slices,
      controller.ingressStatus,
      controller.grants,
      controller.accounts,
    ],
    // A Service that becomes a federation template must release its addresses.
    includeTemplates: true,
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

class ServiceLbController {
  readonly services: Informer<Service>;
  readonly nodes: Informer<Node>;
  readonly slices: Informer<EndpointSlice>;
  readonly ingressStatus: Informer<ConfigMap>;
  readonly grants: Informer<ConfigMap>;
  readonly accounts: Informer<ServiceAccount>;
  readonly #others: OtherBalancers;
  readonly #ownPorts: ControllerContext['reservedPorts'];
  readonly #client: Client;
  readonly #recorder: EventRecorder;
  readonly #addresses: LoadBalancerAddresses;
  /** This controller's writes, until the informer shows them. */
  readonly #written = new Map<string, Service>();
  /** Services that wait for a free address or a node. */
  readonly #waiting = new Set<string>();
  /** The last event of each Service that another load balancer has taken. */
  readonly #reported = new Map<string, string>();

  constructor(context: ControllerContext) {
    this.#client = context.client;
    this.#recorder = context.recorder.as('service-controller');
    this.#addresses = context.loadBalancerAddresses ?? [];
    this.services = context.informers
      .informer(services)
      .addIndex(BALANCED, (service) => (isAssigned(service) || service.spec.type === 'LoadBalancer' ? [''] : []));
    this.nodes = context.informers.informer(nodes);
    this.slices = context.informers.informer(endpointslices);
    const only = ({ namespace, name }: typeof INGRESS_STATUS | typeof PORT_GRANTS) =>
      context.informers.informer(configmaps, { namespace, fieldSelector: `metadata.name=${name}` });
    this.ingressStatus = only(INGRESS_STATUS);
    this.grants = only(PORT_GRANTS);
    this.accounts = context.informers.informer(serviceaccounts);
    this.#others = new OtherBalancers(this.services, this.accounts, context.clock);
    this.#ownPorts = context.reservedPorts;
  }

  observe(queue: WorkQueue): (() => void)[] {
    const enqueue = (service: Service) => {
      if (isAssigned(service) || wantsLoadBalancer(service)) queue.add(keyOf(service));
    };
    const enqueueWaiting = (service: Service) => {
      if (isAssigned(service) || service.status.loadBalancer.ingress) waiting();
    };
    const all = () => this.services.store.byIndex(BALANCED, '').forEach(enqueue);
    const endpointsChanged = ({ metadata }: EndpointSlice) => {
      const name = metadata.labels?.[SERVICE_NAME] ?? '';
      const service = this.services.store.get(metadata.namespace ?? '', name);
      if (service?.spec.externalTrafficPolicy === 'Local') enqueue(service);
    };
    const waiting = () => {
      for (const key of this.#waiting) queue.add(key);
    };
    const onAccount = (account: ServiceAccount) => this.#others.takenBy(account).forEach(enqueue);
    return [
      this.accounts.addHandler({ onAdd: onAccount, onDelete: onAccount }),
      this.ingressStatus.addHandler({ onUpdate: waiting, onDelete: waiting }),
      this.grants.addHandler({ onAdd: all, onUpdate: all, onDelete: all }),
      this.services.addHandler({
        onAdd: enqueue,
        onUpdate: (before, service) => {
          enqueue(service);
          if (!deepEqual(before.spec.ports, service.spec.ports) || !deepEqual(before.status, service.status)) {
            enqueueWaiting(before);
          }
        },
        onDelete: (service) => {
          this.#written.delete(keyOf(service));
          this.#waiting.delete(keyOf(service));
          this.#reported.delete(keyOf(service));
          this.#others.forget(keyOf(service));
          enqueueWaiting(service);
        },
      }),
      this.nodes.addHandler({
        onAdd: all,
        onUpdate: (before, node) => {
          if (!deepEqual(loadBalancerNode(before), loadBalancerNode(node))) all();
        },
        onDelete: all,
      }),
      this.slices.addHandler({
        onAdd: endpointsChanged,
        onUpdate: (_, slice) => endpointsChanged(slice),
        onDelete: endpointsChanged,
      }),
    ];
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const seen = this.services.store.get(namespace, name);
    if (!seen) return;
    const service = this.#newest(seen);
    this.#waiting.delete(key);
    const ours = this.#addresses !== 'none' && wantsLoadBalancer(service);
    if (!ours || service.metadata.deletionTimestamp !== undefined) {
      // A cloud provider's controller has the same finalizer.
      const isLeftOver = ours && hasFinalizer(service) && balancerOwner(service) === undefined;
      if (isAssigned(service) || isLeftOver) await this.#release(service);
      return;
    }
    const wait = isAssigned(service) ? 0 : this.#others.wait(service);
    if (wait === 'taken') return this.#reportTaken(service);
    if (wait > 0) return queue.addAfter(key, wait);
    this.#reported.delete(key);
    const context = this.#assignmentContext(service);
    if (context.nodes.length === 0) {
      // No event while a new cluster waits for its first node.
      const message = 'There are no available nodes for LoadBalancer';
      if (isAssigned(service)) this.#recorder.event(service, 'Warning', 'UnAvailableLoadBalancer', message);
      this.#waiting.add(key);
      return;
    }
    const assignment = assign(service, context);
    if (typeof assignment === 'string') {
      const message = `Error syncing load balancer: failed to ensure load balancer: ${assignment}`;
      this.#recorder.event(service, 'Warning', 'SyncLoadBalancerFailed', message);
      this.#waiting.add(key);
      // Its old address may belong to another Service by now, or be that of a load balancer that is gone.
      if (isAssigned(service) || balancerOwner(service) !== undefined) await this.#release(service);
      return;
    }
    await this.#ensure(service, assignment);
    this.#others.forget(key);
  }

  #reportTaken(service: Service): void {
    const { type, message } = takenEvent(service);
    if (this.#reported.get(keyOf(service)) !== message)
      this.#recorder.event(service, type, 'OtherLoadBalancer', message);
    this.#reported.set(keyOf(service), message);
  }

  async #ensure(service: Service, { ingress, holder }: Assignment): Promise<void> {
    const { annotations = {}, finalizers = [] } = service.metadata;
    const before = service.status.loadBalancer.ingress;
    if (annotations[LOAD_BALANCER_NODE_ANNOTATION] === holder && hasFinalizer(service) && deepEqual(before, ingress))
      return;
    const record = (reason: string, message: string) => this.#recorder.event(service, 'Normal', reason, message);
    // Only the set of nodes has changed.
    const moved = isAssigned(service) && before !== undefined && (holder === '' || deepEqual(before, ingress));
    if (!moved) record('EnsuringLoadBalancer', 'Ensuring load balancer');
    await this.#write(service, {
      finalizers: hasFinalizer(service) ? finalizers : [...finalizers, FINALIZER],
      holder,
      ingress,
    });
    if (moved) record('UpdatedLoadBalancer', 'Updated load balancer with new hosts');
    else record('EnsuredLoadBalancer', 'Ensured load balancer');
  }

  async #release(service: Service): Promise<void> {
    const record = (reason: string, message: string) => this.#recorder.event(service, 'Normal', reason, message);
    record('DeletingLoadBalancer', 'Deleting load balancer');
    const finalizers = (service.metadata.finalizers ?? []).filter((finalizer) => finalizer !== FINALIZER);
    await this.#write(service, { finalizers, holder: null, ingress: null });
    record('DeletedLoadBalancer', 'Deleted load balancer');
  }

  /** A single write, so that no address is assigned without the finalizer that releases it. */
  async #write(
    service: Service,
    to: {
      readonly finalizers: readonly string[];
      readonly holder: string | null;
      readonly ingress: Assignment['ingress'] | null;
    },
  ): Promise<void> {
    const { namespace = '', name, uid, resourceVersion } = service.metadata;
    const metadata = {
      uid,
      resourceVersion,
      finalizers: to.finalizers,
      annotations: { [LOAD_BALANCER_NODE_ANNOTATION]: to.holder, [LOAD_BALANCER_OWNER_ANNOTATION]: null },
    };
    const body = { metadata, status: { loadBalancer: { ingress: to.ingress } } };
    try {
      const written = await this.#client
        .resource(services)
        .patch(namespace, name, { type: 'merge', body }, { subresource: 'status' });
      this.#written.set(keyOf(written), written);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  #assignmentContext(service: Service): AssignmentContext {
    const all = this.nodes.store.list();
    const apiServers = this.slices.store.get('default', 'kubernetes');
    const candidates = all.flatMap((node) => loadBalancerNode(node) ?? []);
    const status = this.ingressStatus.store.get(INGRESS_STATUS.namespace, INGRESS_STATUS.name);
    const addresses = new Set(candidates.flatMap(allAddresses));
    const retained = [...ingressPorts(status, addresses, 'retained')].map((port) => [port, 'the ingress'] as const);
    const others = this.services.store
      .byIndex(BALANCED, '')
      .map((other) => this.#newest(other))
      .filter((other) => keyOf(other) !== keyOf(service));
    return {
      ranges: this.#addresses === 'none' ? [] : this.#addresses,
      nodes: candidates,
      endpointNodes: new Set(service.spec.externalTrafficPolicy === 'Local' ? this.#endpointNodes(service) : []),
      others: others.filter(isAssigned),
      foreign: others.filter((other) => !isAssigned(other)),
      reserved: reservedPorts(all, apiServers?.ports ?? [], new Map([...retained, ...(this.#ownPorts ?? [])])),
      ingressPorts: ingressPorts(status, addresses, 'sockets'),
      grants: this.grants.store.get(PORT_GRANTS.namespace, PORT_GRANTS.name)?.data,
    };
  }

  /** Names of the nodes where the Service has ready endpoints. */
  #endpointNodes({ metadata }: Service): string[] {
    return this.slices.store
      .list(metadata.namespace)
      .filter((slice) => slice.metadata.labels?.[SERVICE_NAME] === metadata.name)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ conditions, nodeName }) => (conditions.ready !== false && nodeName ? [nodeName] : []));
  }

  #newest(seen: Service): Service {
    const written = this.#written.get(keyOf(seen));
    if (!written) return seen;
    if (BigInt(written.metadata.resourceVersion) > BigInt(seen.metadata.resourceVersion)) return written;
    this.#written.delete(keyOf(seen));
    return seen;
  }
}

/** Has addresses from this controller. */
const isAssigned = ({ metadata }: Service): boolean =>
  metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] !== undefined;

const hasFinalizer = ({ metadata }: Service): boolean => metadata.finalizers?.includes(FINALIZER) ?? false;
