import { isIPv6 } from 'node:net';
import {
  type EndpointAddress,
  type Endpoints,
  endpoints,
  type Pod,
  pods,
  type Service,
  services,
} from '../../../kube/api/core/v1.gen.ts';
import { isPodReady } from '../../../kube/api/helpers/pod-status.ts';
import {
  isAlreadyExists,
  isConflict,
  isNamespaceTerminating,
  unlessNotFound,
} from '../../../kube/api/machinery/errors.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { hasOwnName, isEndpoint } from '../endpointslice/endpoint.ts';
import { podsOf, ServiceMembership } from '../endpointslice/membership.ts';
import { portResolver } from '../endpointslice/ports.ts';
import { SliceTracker } from '../endpointslice/slice-tracker.ts';
import { TRIGGER_TIME, TriggerTimes } from '../endpointslice/trigger-time.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { areSameSubsets, type PodPorts, packSubsets, truncate } from './subsets.ts';

const WORKERS = 5;
const MANAGED_BY = 'endpoints.kubernetes.io/managed-by';
const CONTROLLER = 'endpoint-controller';
const HEADLESS = 'service.kubernetes.io/headless';
/** Retry delay while the informer lacks this controller's last write. */
const STALE_CACHE_RETRY_MS = 1000;
const OVER_CAPACITY = 'endpoints.kubernetes.io/over-capacity';

/** Maintains the Endpoints of Services with a selector, for clients that do not read EndpointSlices. */
export function startEndpointsController(context: ControllerContext): ControllerHandle {
  const controller = new EndpointsController(context);
  return startReconciler(context, {
    name: 'endpoint',
    workers: WORKERS,
    waitFor: [controller.services, controller.pods, controller.endpoints],
    includeTemplates: true,
    observe: (queue) => controller.observe(queue),
    reconcile: (key, queue) => controller.reconcile(key, queue),
  });
}

class EndpointsController {
  readonly services: Informer<Service>;
  readonly pods: Informer<Pod>;
  readonly endpoints: Informer<Endpoints>;
  readonly #context: ControllerContext;
  readonly #membership: ServiceMembership;
  readonly #triggers = new TriggerTimes();
  readonly #writes = new SliceTracker();

  constructor(context: ControllerContext) {
    this.#context = context;
    this.services = context.informers.informer(services);
    this.pods = context.informers.informer(pods);
    this.endpoints = context.informers.informer(endpoints);
    this.#membership = new ServiceMembership(this.services, context.isOverloaded);
  }

  observe(queue: WorkQueue): (() => void)[] {
    return [
      this.services.addHandler({
        onAdd: (service) => queue.add(keyOf(service)),
        onUpdate: (_, service) => queue.add(keyOf(service)),
        onDelete: (service) => queue.add(keyOf(service)),
      }),
      this.pods.addHandler(this.#membership.observer(queue)),
      this.endpoints.addHandler({
        // The Service may have been deleted while the controller was down.
        onAdd: (object, initial) => {
          const leftOver = initial && object.metadata.labels?.[MANAGED_BY] === CONTROLLER;
          if (leftOver || this.#writes.isAwaited(keyOf(object), object)) queue.add(keyOf(object));
        },
        onUpdate: (_, object) => {
          if (this.#writes.isAwaited(keyOf(object), object)) queue.add(keyOf(object));
        },
        // Without a Service there is nothing to restore, and a reconcile would delete a user's replacement.
        onDelete: (object) => {
          if (this.services.store.get(object.metadata.namespace ?? '', object.metadata.name)) queue.add(keyOf(object));
        },
      }),
    ];
  }

  async reconcile(key: string, queue: WorkQueue): Promise<void> {
    if (!this.#writes.visible(key, this.endpoints.resourceVersion)) {
      // The cache is stale, so an update would conflict.
      queue.addAfter(key, STALE_CACHE_RETRY_MS);
      return;
    }
    const { namespace, name } = splitKey(key);
    const service = this.services.store.get(namespace, name);
    const resource = this.#context.client.resource(endpoints);
    const current = this.endpoints.store.get(namespace, name);
    if (!service) {
      this.#triggers.forget(key);
      this.#writes.forget(key);
      if (!current) return;
      await resource.delete(namespace, name).catch(unlessNotFound);
      return;
    }
    if (service.spec.type === 'ExternalName' || service.spec.selector === undefined) return;
    const selected = podsOf(this.pods, service);
    queue.pause(key, this.#membership.beginSync(service, selected));
    const triggerTime = this.#triggers.next(key, service, selected);
    const all = packSubsets(podPortsOf(selected, service));
    const truncated = truncate(all);
    const subsets = truncated ?? all;
    const labels = labelsOf(service);
    const overCapacity = truncated ? 'truncated' : undefined;
    const known = current?.metadata.annotations ?? {};
    if (
      current &&
      areSameSubsets(current.subsets ?? [], subsets) &&
      deepEqual(current.metadata.labels, labels) &&
      known[OVER_CAPACITY] === overCapacity
    ) {
      return;
    }
    const { [TRIGGER_TIME]: _, [OVER_CAPACITY]: __, ...others } = known;
    const annotations = {
      ...others,
      ...(triggerTime && { [TRIGGER_TIME]: triggerTime }),
      ...(overCapacity && { [OVER_CAPACITY]: overCapacity }),
    };
    try {
      if (current) {
        const metadata = { ...current.metadata, labels, annotations };
        this.#writes.written(key, await resource.update({ ...current, metadata, subsets }));
      } else {
        const object: Draft<Endpoints> = { metadata: { name, labels, annotations }, subsets };
        this.#writes.written(key, await resource.create(namespace, object));
      }
    } catch (error) {
      if (!current && isNamespaceTerminating(error)) return;
      this.#recordFailure(service, current, error);
      throw error;
    }
  }

  #recordFailure(
    { metadata: { namespace = '', name } }: Service,
    current: Endpoints | undefined,
    error: unknown,
  ): void {
    // A stale cache is routine and needs no event.
    if (isConflict(error) || isAlreadyExists(error)) return;
    const cause = messageOf(error);
    const recorder = this.#context.recorder.as('endpoint-controller');
    const reference = current ?? { apiVersion: 'v1', kind: 'Endpoints', namespace, name };
    const [reason, what] = current
      ? ['FailedToUpdateEndpoint', 'Failed to update endpoint']
      : ['FailedToCreateEndpoint', 'Failed to create endpoint for service'];
    recorder.event(reference, 'Warning', reason, `${what} ${namespace}/${name}: ${cause}`);
  }
}

function podPortsOf(selected: readonly Pod[], service: Service): PodPorts[] {
  const { publishNotReadyAddresses = false, ports: declared = [], clusterIP } = service.spec;
  const portsOf = portResolver(service, ({ name, protocol, appProtocol }, port) => ({
    ...(name && { name }),
    port,
    protocol,
    ...(appProtocol !== undefined && { appProtocol }),
  }));
  const needsNoPort = declared.length === 0 && clusterIP === 'None';
  return selected.flatMap((pod) => {
    if (!isEndpoint(pod) || (pod.metadata.deletionTimestamp !== undefined && !publishNotReadyAddresses)) return [];
    const address = addressOf(pod, service);
    const ports = portsOf(pod);
    const ready = publishNotReadyAddresses || isPodReady(pod);
    return address && (ports.length > 0 || needsNoPort) ? [{ address, ready, ports }] : [];
  });
}

/** Endpoints have only the Service's primary IP family. */
function addressOf(pod: Pod, service: Service): EndpointAddress | undefined {
  const { clusterIP = '', ipFamilies = [] } = service.spec;
  const v6 = clusterIP && clusterIP !== 'None' ? isIPv6(clusterIP) : ipFamilies[0] === 'IPv6';
  const found = pod.status.podIPs?.find(({ ip }) => isIPv6(ip) === v6);
  if (!found) return undefined;
  const { namespace, name, uid } = pod.metadata;
  return {
    ip: found.ip,
    ...(hasOwnName(pod, service) && { hostname: pod.spec.hostname }),
    ...(pod.spec.nodeName && { nodeName: pod.spec.nodeName }),
    targetRef: { kind: 'Pod', namespace, name, uid },
  };
}

function labelsOf(service: Service): Record<string, string> {
  const labels: Record<string, string> = { ...service.metadata.labels, [MANAGED_BY]: CONTROLLER };
  delete labels[HEADLESS];
  if (!service.spec.clusterIP || service.spec.clusterIP === 'None') labels[HEADLESS] = '';
  return labels;
}
