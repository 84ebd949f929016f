// Some references do not name a namespace: a login's host name, or Traefik's NAMESPACE-NAME. The leader records the
// namespace that each first led to, so that another cannot step in while the object is missing.
import type { Ingress } from '../../../api/networking/v1.gen.ts';
import type { References } from '../model/source.ts';
import { recordedOwners } from './host-owners.ts';

export type Bindings = ReadonlyMap<string, string>;

const DOMAIN = 'cluster-domain';
/** When this cluster stopped taking NAME.NAMESPACE in a URL for a Service, or `NEVER` if it never did. */
const UPGRADED = 'upgraded-at';
const NEVER = 'never';

export const recordedBindings = (references: References): Bindings => recordedOwners(references, 'bindings');

const wasServed = (references: References, ingresses: readonly Ingress[]) =>
  recordedOwners(references).size > 0 || ingresses.some(({ status }) => status?.loadBalancer?.ingress?.length);

/** The lookups of `References` that come from the record. */
export function bindingLookups(
  references: References,
  ingresses: readonly Ingress[],
  clusterDomain?: string,
): Required<Pick<References, 'clusterDomain' | 'predatesUpgrade' | 'boundNamespace'>> {
  const recorded = recordedBindings(references);
  const upgraded = recorded.get(UPGRADED) ?? (wasServed(references, ingresses) ? undefined : NEVER);
  return {
    clusterDomain: () => clusterDomain ?? recorded.get(DOMAIN),
    boundNamespace: (key) => recorded.get(key),
    predatesUpgrade(namespace, name) {
      const created = references.service(namespace, name)?.metadata.creationTimestamp;
      if (!created || upgraded === NEVER) return false;
      return upgraded === undefined || Date.parse(created) <= Date.parse(upgraded);
    },
  };
}

/** What to record. `used` has each reference that is in use, with the namespace that it leads to now, or "". */
export function currentBindings(
  references: References,
  ingresses: readonly Ingress[],
  used: Iterable<readonly [key: string, namespace: string]>,
  { clusterDomain, now }: { readonly clusterDomain?: string; readonly now: number },
): Bindings {
  const recorded = recordedBindings(references);
  const upgraded = recorded.get(UPGRADED) ?? (wasServed(references, ingresses) ? new Date(now).toISOString() : NEVER);
  const current = new Map([[UPGRADED, upgraded]]);
  if (clusterDomain) current.set(DOMAIN, clusterDomain);
  for (const [key, found] of used) {
    const namespace = recorded.get(key) ?? found;
    if (namespace) current.set(key, namespace);
  }
  return current;
}
