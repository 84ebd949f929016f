import { apiVersionOf, type GroupResource, groupResourceName } from '../../../kube/api/machinery/resource.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import type { ResourceData } from '../../../kube/schema/model.ts';
import type { Model } from '../../../kube/schema/resolve.ts';
import { supportedMinors } from '../../../lib/kubernetes-version.ts';
import type { ResourceTable, ServedResource } from '../interfaces/core.ts';
import type { Strategy } from '../interfaces/strategy.ts';

/** Strategies by resource: "pods", "deployments.apps". */
export type Strategies = Readonly<Record<string, Strategy>>;

/** Kubernetes' store prefixes that differ from the resource name. */
const prefixes: Readonly<Record<string, string>> = {
  services: 'services/specs',
  endpoints: 'services/endpoints',
  nodes: 'minions',
  replicationcontrollers: 'controllers',
  'ingresses.networking.k8s.io': 'ingress',
  'apiservices.apiregistration.k8s.io': 'apiregistration.k8s.io/apiservices',
  'customresourcedefinitions.apiextensions.k8s.io': 'apiextensions.k8s.io/customresourcedefinitions',
};

/** Resources that are stored in another group-version. */
const storedAs: Readonly<Record<string, string>> = {
  'events.k8s.io/v1 events': 'v1 events',
  'autoscaling/v1 horizontalpodautoscalers': 'autoscaling/v2 horizontalpodautoscalers',
};

const shown: ReadonlySet<string> = new Set(Object.keys(storedAs).map((key) => key.slice(key.indexOf(' ') + 1)));

const nothing: Strategy = {};
const keyOf = ({ group, version, data }: ServedResource): string =>
  `${apiVersionOf({ group, version })} ${data.resource}`;

/** The served resources. Custom ones are added and removed at run time. */
export class Resources implements ResourceTable {
  readonly model: Model;
  readonly #all = new Map<string, ServedResource>();
  /** By plural name, which few versions and groups share. Every request looks it up. */
  readonly #byName = new Map<string, readonly ServedResource[]>();
  #generation = 1;

  constructor(model: Model) {
    this.model = model;
  }

  find(group: string, version: string, resource: string): ServedResource | undefined {
    const named = this.#byName.get(resource);
    if (named) for (const served of named) if (served.group === group && served.version === version) return served;
    return undefined;
  }

  has(group: string, resource: string): boolean {
    return this.#byName.get(resource)?.some((served) => served.group === group) ?? false;
  }

  all(): Iterable<ServedResource> {
    return this.#all.values();
  }

  get generation(): number {
    return this.#generation;
  }

  /** Adds or replaces a resource. */
  add(resource: ServedResource): void {
    const name = resource.data.resource;
    const named = this.#byName.get(name) ?? [];
    const old = this.#all.get(keyOf(resource));
    this.#all.set(keyOf(resource), resource);
    this.#index(name, old ? named.map((one) => (one === old ? resource : one)) : [...named, resource]);
  }

  remove(group: string, version: string, resource: string): void {
    const served = this.find(group, version, resource);
    if (!served) return;
    this.#all.delete(keyOf(served));
    this.#index(resource, this.#byName.get(resource)?.filter((one) => one !== served) ?? []);
  }

  #index(name: string, named: readonly ServedResource[]): void {
    if (named.length > 0) this.#byName.set(name, named);
    else this.#byName.delete(name);
    this.#generation++;
  }

  /** The resource's storage version, usually itself. */
  storageOf(resource: ServedResource): ServedResource {
    if (resource.custom) return resource.custom.storage();
    if (!shown.has(resource.data.resource)) return resource;
    const key = storedAs[keyOf(resource)];
    return (key !== undefined && this.#all.get(key)) || resource;
  }
}

/** All served built-in resources except those of add-ons. One without a strategy gets the generic behaviour. */
export function buildResourceTable(model: Model, strategies: Strategies, { serves } = defaultFeatures): Resources {
  const table = new Resources(model);
  for (const gv of model.groups) {
    if (gv.addOn) continue;
    for (const data of gv.resources) {
      if (serves(gv.group, gv.version, data.resource)) table.add(served(model, gv, data, strategies));
    }
  }
  return table;
}

function served(
  model: Model,
  gv: { readonly group: string; readonly version: string },
  data: ResourceData,
  strategies: Strategies,
): ServedResource {
  const gr: GroupResource = { group: gv.group, resource: data.resource };
  const name = groupResourceName(gr);
  let strategy = strategies[name] ?? nothing;
  for (const minor of supportedMinors) {
    const hooks = minor <= model.minor && strategy.since?.[minor];
    if (hooks) strategy = { ...strategy, ...hooks };
  }
  let schema: ServedResource['schema'] | undefined;
  return {
    group: gv.group,
    version: gv.version,
    data,
    strategy,
    prefix: `/registry/${prefixes[name] ?? data.resource}/`,
    // Lazy, so that startup does not resolve every type.
    get schema() {
      schema ??= model.kind(gv.group, gv.version, data.kind);
      if (!schema) throw new Error(`the model has no ${data.kind} in ${apiVersionOf(gv)}`);
      return schema;
    },
  };
}
