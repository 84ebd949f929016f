import type { KubeObject, ResourceType } from '../../../../api/machinery/resource.ts';

/** Its CRD may have no schema, so `spec` can hold anything. */
export interface TraefikObject extends KubeObject {
  readonly spec?: unknown;
}

const resource = (kind: string, plural: string): ResourceType<TraefikObject> => ({
  group: 'traefik.io',
  version: 'v1alpha1',
  resource: plural,
  kind,
  namespaced: true,
});

export const traefikTypes = [resource('Middleware', 'middlewares'), resource('TLSOption', 'tlsoptions')];

/** Traefik joins the parts of a name with single dashes. */
const normalize = (name: string) => name.replace(/[^a-z\d]+/gi, '-');

/** The objects that annotations refer to as NAMESPACE-NAME@kubernetescrd. */
export class TraefikObjects {
  readonly #byId: ReadonlyMap<string, readonly TraefikObject[]>;

  /** The TLSOptions named "default", which Traefik applies to routers that name none. */
  readonly defaultTlsOptions: readonly TraefikObject[];

  constructor(objects: readonly TraefikObject[]) {
    this.defaultTlsOptions = objects.filter(
      ({ kind, metadata }) => kind === 'TLSOption' && metadata.name === 'default',
    );
    this.#byId = Map.groupBy(
      objects,
      ({ kind, metadata }) => `${kind} ${normalize(`${metadata.namespace}-${metadata.name}`)}`,
    );
  }

  /** Returns the object, or why there is none. Of objects with one id, only the one in `namespace` is safe to use. */
  find(kind: string, reference: string, namespace: string): TraefikObject | string {
    const [id = '', provider] = reference.split('@');
    if (provider !== 'kubernetescrd') return `${kind} ${reference} is not of the form NAMESPACE-NAME@kubernetescrd`;
    const all = this.#byId.get(`${kind} ${normalize(id)}`) ?? [];
    const own = all.filter(({ metadata }) => metadata.namespace === namespace);
    const [found, other] = own.length > 0 ? own : all;
    if (other) return `several objects match ${kind} ${reference}; rename one`;
    return found ?? `no ${kind} of traefik.io/v1alpha1 matches ${reference}`;
  }
}
