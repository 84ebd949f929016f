import type { Pod, Service } from '../../api/core/v1.gen.ts';
import { isPodReady, isPodTerminal } from '../../api/helpers/pod-status.ts';
import type { Labels } from '../../api/machinery/labels.ts';
import type { Informer, ResourceEventHandler } from '../../client/informer.ts';
import { indexBySelector } from '../../client/selector-index.ts';
import { keyOf } from '../../client/store.ts';
import { deepEqual } from '../../schema/json/equal.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { memoized } from '../../utils/collections/lookup.ts';
import { podsSelected } from '../shared/pods-by-label.ts';
import { RecentCount } from '../shared/recent-count.ts';
import { endpointsSyncInterval, loadSyncInterval } from '../shared/sync-intervals.ts';
import { isEndpoint } from './endpoint.ts';

/** An index from a pod to the Services that select it. */
export class ServiceMembership {
  readonly #services: Informer<Service>;
  readonly #changes: RecentCount;
  readonly selecting: (pod: Pod) => Service[];

  constructor(services: Informer<Service>, clock: Clock) {
    this.#changes = new RecentCount(clock);
    this.#services = services;
    this.selecting = indexBySelector(services, ({ spec }) => spec.selector);
  }

  servicesOf(pod: Pod): string[] {
    return this.selecting(pod).map(keyOf);
  }

  /** The minimum time until the next reconcile of a Service with this many pods, in milliseconds. */
  syncInterval(pods: number): number {
    return Math.max(endpointsSyncInterval(pods), loadSyncInterval(pods, this.#changes.value));
  }

  /** Calls `changed` with the key of each Service whose endpoints a pod event may affect. */
  observer(changed: (key: string) => void): ResourceEventHandler<Pod> {
    const notify = (pod: Pod) => {
      for (const key of this.servicesOf(pod)) {
        this.#changes.add();
        changed(key);
      }
    };
    const notifyIfEndpoint = (pod: Pod) => {
      if (isEndpoint(pod)) notify(pod);
    };
    return {
      onAdd: notifyIfEndpoint,
      onUpdate: (before, pod) => {
        if (!isEndpoint(before) && !isEndpoint(pod)) return;
        if (this.#services.store.countIn(pod.metadata.namespace ?? '') === 0) return;
        const relabelled = !deepEqual(before.metadata.labels, pod.metadata.labels);
        if (!relabelled && !endpointChanged(before, pod)) return;
        notify(pod);
        if (relabelled) notify(before);
      },
      // Always, because the last state of a deleted pod may have ended since its endpoint was written.
      onDelete: notify,
    };
  }
}

/** Frozen, so that the compiled selector is cached. */
const selectorOf = memoized((matchLabels: Labels) => Object.freeze({ matchLabels }));

/** A Service without a selector selects nothing. */
export const podsOf = (pods: Informer<Pod>, { metadata, spec }: Service): Pod[] =>
  spec.selector ? podsSelected(pods, metadata.namespace ?? '', selectorOf(spec.selector)) : [];

function endpointChanged(a: Pod, b: Pod): boolean {
  return (
    a.metadata.uid !== b.metadata.uid ||
    a.metadata.deletionTimestamp !== b.metadata.deletionTimestamp ||
    isPodReady(a) !== isPodReady(b) ||
    isPodTerminal(a) !== isPodTerminal(b) ||
    a.spec.nodeName !== b.spec.nodeName ||
    a.spec.hostname !== b.spec.hostname ||
    a.spec.subdomain !== b.spec.subdomain ||
    !deepEqual(a.status.podIPs, b.status.podIPs)
  );
}
