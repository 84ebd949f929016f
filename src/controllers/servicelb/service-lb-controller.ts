import { type Node, nodes, type Service, services } from '../../api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../api/discovery/v1.gen.ts';
import { isNotFound } from '../../api/errors.ts';
import { LOAD_BALANCER_NODE_ANNOTATION } from '../../api/load-balancer.ts';
import type { Client } from '../../client/client.ts';
import type { Informer } from '../../client/informer.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import { keyOf, splitKey } from '../../client/store.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import { deepEqual } from '../../schema/equal.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import type { LoadBalancerAddresses } from '../shared/load-balancer-addresses.ts';
import { startReconciler } from '../shared/start.ts';
import { type Assignment, assign, balancerNode, reservedPorts, type Surroundings } from './assignment.ts';

const FINALIZER = 'service.kubernetes.io/load-balancer-cleanup';
/** For Services that ask for Skiff's by name, besides those that name nobody's. */
const CLASS = 'skiff.dev/load-balancer';
const SERVICE_NAME = 'kubernetes.io/service-name';
const BALANCED = 'service-lb.balanced';

/**
 * Gives Services of type LoadBalancer their addresses on a cluster without a cloud: one of the user's range, which a
 * node holds, or the nodes' own. Events, finalizer and status are those of the cloud providers' service controller.
 * https://kubernetes.io/docs/concepts/services-networking/service/#loadbalancer
 */
export function startServiceLbController(context: ControllerContext): ControllerHandle {
  const controller = new ServiceLbController(context);
  return startReconciler(context, {
    name: 'service',
    // Two at once could take the same address.
    workers: 1,
    waitFor: [controller.services, controller.nodes, controller.slices],
    observe: (queue) => controller.observe(queue),
    reconcile: (key) => controller.reconcile(key),
  });
}

class ServiceLbController {
  readonly services: Informer<Service>;
  readonly nodes: Informer<Node>;
  readonly slices: Informer<EndpointSlice>;
  readonly #client: Client;
  readonly #recorder: EventRecorder;
  readonly #addresses: LoadBalancerAddresses;
  /** As this controller wrote them, until the informer shows them so. */
  readonly #written = new Map<string, Service>();
  /** Services that can have no address now, for want of a free one or of a node. */
  readonly #waiting = new Set<string>();

  constructor(context: ControllerContext) {
    this.#client = context.client;
    this.#recorder = context.recorder.as('service-controller');
    this.#addresses = context.loadBalancerAddresses ?? [];
    this.services = context.informers
      .informer(services)
      .addIndex(BALANCED, (service) => (isMarked(service) || isBalancer(service) ? [''] : []));
    this.nodes = context.informers.informer(nodes);
    this.slices = context.informers.informer(endpointslices);
  }

  observe(queue: WorkQueue): (() => void)[] {
    const look = (service: Service) => {
      if (isMarked(service) || isBalancer(service)) queue.add(keyOf(service));
    };
    const waitingMayGoOn = (service: Service) => {
      if (isMarked(service)) for (const key of this.#waiting) queue.add(key);
    };
    const all = () => this.services.store.byIndex(BALANCED, '').forEach(look);
    const endpointsChanged = ({ metadata }: EndpointSlice) => {
      const name = metadata.labels?.[SERVICE_NAME] ?? '';
      const service = this.services.store.get(metadata.namespace ?? '', name);
      if (service?.spec.externalTrafficPolicy === 'Local') look(service);
    };
    return [
      this.services.addHandler({
        onAdd: look,
        onUpdate: (before, service) => {
          look(service);
          if (!deepEqual(before.spec.ports, service.spec.ports) || !deepEqual(before.status, service.status)) {
            waitingMayGoOn(before);
          }
        },
        onDelete: (service) => {
          this.#written.delete(keyOf(service));
          this.#waiting.delete(keyOf(service));
          waitingMayGoOn(service);
        },
      }),
      this.nodes.addHandler({
        onAdd: all,
        onUpdate: (before, node) => {
          if (!deepEqual(balancerNode(before), balancerNode(node))) all();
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

  async reconcile(key: string): Promise<void> {
    const { namespace, name } = splitKey(key);
    const seen = this.services.store.get(namespace, name);
    if (!seen) return;
    const service = this.#newest(seen);
    this.#waiting.delete(key);
    const ours = this.#addresses !== 'none' && isBalancer(service);
    if (!ours || service.metadata.deletionTimestamp !== undefined) {
      if (isMarked(service) || (ours && hasFinalizer(service))) await this.#release(service);
      return;
    }
    const around = this.#surroundings(service);
    if (around.nodes.length === 0) {
      // A cluster that is only starting has nobody to tell of it.
      const message = 'There are no available nodes for LoadBalancer';
      if (isMarked(service)) this.#recorder.event(service, 'Warning', 'UnAvailableLoadBalancer', message);
      this.#waiting.add(key);
      return;
    }
    const assignment = assign(service, around);
    if (typeof assignment === 'string') {
      const message = `Error syncing load balancer: failed to ensure load balancer: ${assignment}`;
      this.#recorder.event(service, 'Warning', 'SyncLoadBalancerFailed', message);
      this.#waiting.add(key);
      // What it had may be another Service's by now.
      if (isMarked(service)) await this.#release(service);
      return;
    }
    await this.#ensure(service, assignment);
  }

  async #ensure(service: Service, { ingress, holder }: Assignment): Promise<void> {
    const { annotations = {}, finalizers = [] } = service.metadata;
    const before = service.status.loadBalancer.ingress;
    if (annotations[LOAD_BALANCER_NODE_ANNOTATION] === holder && hasFinalizer(service) && deepEqual(before, ingress))
      return;
    const tell = (reason: string, message: string) => this.#recorder.event(service, 'Normal', reason, message);
    // Only who answers has changed: nodes came or went.
    const moved = isMarked(service) && before !== undefined && (holder === '' || deepEqual(before, ingress));
    if (!moved) tell('EnsuringLoadBalancer', 'Ensuring load balancer');
    await this.#write(service, {
      finalizers: hasFinalizer(service) ? finalizers : [...finalizers, FINALIZER],
      holder,
      ingress,
    });
    if (moved) tell('UpdatedLoadBalancer', 'Updated load balancer with new hosts');
    else tell('EnsuredLoadBalancer', 'Ensured load balancer');
  }

  async #release(service: Service): Promise<void> {
    const tell = (reason: string, message: string) => this.#recorder.event(service, 'Normal', reason, message);
    tell('DeletingLoadBalancer', 'Deleting load balancer');
    const finalizers = (service.metadata.finalizers ?? []).filter((finalizer) => finalizer !== FINALIZER);
    await this.#write(service, { finalizers, holder: null, ingress: null });
    tell('DeletedLoadBalancer', 'Deleted load balancer');
  }

  /** One write for all, so that no address is given without the finalizer that has it taken back. */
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
      annotations: { [LOAD_BALANCER_NODE_ANNOTATION]: to.holder },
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

  #surroundings(service: Service): Surroundings {
    const all = this.nodes.store.list();
    const apiServers = this.slices.store.get('default', 'kubernetes');
    return {
      ranges: this.#addresses === 'none' ? [] : this.#addresses,
      nodes: all.flatMap((node) => balancerNode(node) ?? []),
      endpointNodes: new Set(service.spec.externalTrafficPolicy === 'Local' ? this.#endpointNodes(service) : []),
      others: this.services.store
        .byIndex(BALANCED, '')
        .map((other) => this.#newest(other))
        .filter((other) => isMarked(other) && keyOf(other) !== keyOf(service)),
      reserved: reservedPorts(all, apiServers?.ports ?? []),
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

/** Asks for a load balancer, and for nobody else's. */
const isBalancer = ({ spec }: Service): boolean =>
  spec.type === 'LoadBalancer' && (spec.loadBalancerClass ?? CLASS) === CLASS;

/** Has addresses of this controller's. */
const isMarked = ({ metadata }: Service): boolean =>
  metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] !== undefined;

const hasFinalizer = ({ metadata }: Service): boolean => metadata.finalizers?.includes(FINALIZER) ?? false;
