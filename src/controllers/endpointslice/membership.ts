import type { Pod, Service } from '../../api/core/v1.gen.ts';
import type { Informer, ResourceEventHandler } from '../../client/informer.ts';
import { keyOf } from '../../client/store.ts';
import { deepEqual } from '../../schema/equal.ts';
import { isPodReady, isPodTerminal } from '../shared/pods.ts';
import { labelKey, podsSelected } from '../shared/pods-by-label.ts';

const INDEX = 'selector';

/** Which Services select a pod, without looking at every Service of the namespace. */
export class ServiceMembership {
  readonly #services: Informer<Service>;
  /** Pods of one template come in a row and share their labels. The resourceVersion is that of the Services. */
  #last: (Pick<Pod['metadata'], 'resourceVersion' | 'namespace' | 'labels'> & { keys: readonly string[] }) | undefined;

  constructor(services: Informer<Service>) {
    // One pair of the selector is enough to find candidates by a pod's labels.
    this.#services = services.addIndex(INDEX, (service) => {
      const [pair] = Object.entries(service.spec.selector ?? {});
      return pair ? [labelKey(service.metadata.namespace, pair)] : [];
    });
  }

  /** The Services that select a pod. */
  selecting(pod: Pod): Service[] {
    const { namespace = '', labels = {} } = pod.metadata;
    if (this.#services.store.countIn(namespace) === 0) return [];
    return Object.entries(labels)
      .flatMap((pair) => this.#services.store.byIndex(INDEX, labelKey(namespace, pair)))
      .filter((service) => selects(service, pod));
  }

  /** Their keys. */
  servicesOf(pod: Pod): readonly string[] {
    const { namespace, labels } = pod.metadata;
    const { resourceVersion } = this.#services;
    const last = this.#last;
    if (last?.resourceVersion === resourceVersion && last.labels === labels && last.namespace === namespace)
      return last.keys;
    const keys = this.selecting(pod).map(keyOf);
    this.#last = { resourceVersion, namespace, labels, keys };
    return keys;
  }

  /** Calls `changed` with the key of each Service whose endpoints a change of a pod may concern. */
  observer(changed: (key: string) => void): ResourceEventHandler<Pod> {
    const tell = (pod: Pod) => this.servicesOf(pod).forEach(changed);
    return {
      onAdd: tell,
      onUpdate: (before, pod) => {
        if (this.#services.store.countIn(pod.metadata.namespace ?? '') === 0) return;
        const relabelled = !deepEqual(before.metadata.labels, pod.metadata.labels);
        if (!relabelled && !endpointChanged(before, pod)) return;
        tell(pod);
        if (relabelled) tell(before);
      },
      onDelete: tell,
    };
  }
}

/** A Service without a selector selects nothing. */
export const podsOf = (pods: Informer<Pod>, { metadata, spec }: Service): Pod[] =>
  spec.selector ? podsSelected(pods, metadata.namespace ?? '', { matchLabels: spec.selector }) : [];

function selects(service: Service, pod: Pod): boolean {
  const pairs = Object.entries(service.spec.selector ?? {});
  return pairs.length > 0 && pairs.every(([key, value]) => pod.metadata.labels?.[key] === value);
}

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
