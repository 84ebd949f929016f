import type { Pod, Service } from '../../api/core/v1.gen.ts';
import { isPodReady, isPodTerminal } from '../../api/helpers/pod-status.ts';
import type { Labels } from '../../api/machinery/labels.ts';
import type { Informer, ResourceEventHandler } from '../../client/informer.ts';
import { indexBySelector } from '../../client/selector-index.ts';
import { keyOf } from '../../client/store.ts';
import { deepEqual } from '../../schema/json/equal.ts';
import { memoized } from '../../utils/collections/lookup.ts';
import { podsSelected } from '../shared/pods-by-label.ts';

/** An index from a pod to the Services that select it. */
export class ServiceMembership {
  readonly #services: Informer<Service>;
  readonly selecting: (pod: Pod) => Service[];

  constructor(services: Informer<Service>) {
    this.#services = services;
    this.selecting = indexBySelector(services, ({ spec }) => spec.selector);
  }

  servicesOf(pod: Pod): string[] {
    return this.selecting(pod).map(keyOf);
  }

  /** Calls `changed` with the key of each Service whose endpoints a pod event may affect. */
  observer(changed: (key: string) => void): ResourceEventHandler<Pod> {
    const notify = (pod: Pod) => this.servicesOf(pod).forEach(changed);
    return {
      onAdd: notify,
      onUpdate: (before, pod) => {
        if (this.#services.store.countIn(pod.metadata.namespace ?? '') === 0) return;
        const relabelled = !deepEqual(before.metadata.labels, pod.metadata.labels);
        if (!relabelled && !endpointChanged(before, pod)) return;
        notify(pod);
        if (relabelled) notify(before);
      },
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
