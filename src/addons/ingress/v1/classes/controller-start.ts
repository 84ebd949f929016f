import type { Service } from '../../../../kube/api/core/v1.gen.ts';
import type { EndpointSlice } from '../../../../kube/api/discovery/v1.gen.ts';
import { serviceOfSlice } from '../../../../kube/api/helpers/service-slices.ts';
import type { IngressClass } from '../../../../kube/api/networking/v1.gen.ts';
import { keyOf } from '../../../../kube/client/store.ts';

/** A chart gives these to its IngressClass and its Service alike. */
const RELEASE_LABELS = ['app.kubernetes.io/name', 'app.kubernetes.io/instance'];

/**
 * Whether the class's controller has a LoadBalancer Service and no ready pod yet. Any other controller may need Skiff's
 * ports in order to start, so nothing can wait for it.
 */
export function isStarting(
  { metadata: { labels = {} } }: IngressClass,
  services: readonly Service[],
  slices: readonly EndpointSlice[],
): boolean {
  const own = services
    .filter(({ spec }) => spec.type === 'LoadBalancer')
    .filter(({ metadata }) => RELEASE_LABELS.every((key) => labels[key] && metadata.labels?.[key] === labels[key]))
    .map(keyOf);
  const isReady = (slice: EndpointSlice) =>
    serviceOfSlice(slice).some((key) => own.includes(key)) &&
    slice.endpoints?.some(({ conditions }) => conditions?.ready !== false);
  return own.length > 0 && !slices.some(isReady);
}
