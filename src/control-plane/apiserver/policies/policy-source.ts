import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import { runSteps, timeSlices } from '../../../lib/async/time-slices.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionRequest } from '../interfaces/admission.ts';
import type { ServedResource, Stored } from '../interfaces/core.ts';
import type { Resources } from '../resources/resource-table.ts';
import type { StaticManifests } from '../static-admission/manifests.ts';
import { isPolicyConfiguration } from './exempt.ts';

type Binding = KubeObject & { readonly spec: { readonly policyName?: string } };

/** A policy, its compiled form, and its bindings in name order. */
export interface Hook<P, B, E> {
  readonly policy: P;
  readonly evaluator: E;
  readonly bindings: readonly B[];
}

/**
 * The bound policies of one kind, in name order. They are read from the watch cache on each call, so a policy applies
 * as soon as its creation is acknowledged. Each is compiled once.
 */
export class PolicySource<P extends KubeObject, B extends Binding, E> {
  readonly #objects: ObjectReader;
  readonly #resources: Resources;
  readonly #policies: string;
  readonly #bindings: string;
  readonly #compile: (policy: P) => Steps<E>;
  readonly #compiled = new WeakMap<KubeObject, E | Promise<E>>();
  readonly #manifests: StaticManifests | undefined;
  readonly #joined = new WeakMap<readonly KubeObject[], Promise<readonly Hook<P, B, E>[]>>();
  #policyResource: ServedResource | undefined;
  #bindingResource: ServedResource | undefined;
  #last:
    | {
        readonly policies: readonly Stored[];
        readonly bindings: readonly Stored[];
        readonly hooks: Promise<readonly Hook<P, B, E>[]>;
      }
    | undefined;

  /** `policies` and `bindings` name resources of admissionregistration.k8s.io/v1. */
  constructor(
    objects: ObjectReader,
    resources: Resources,
    names: { readonly policies: string; readonly bindings: string },
    compile: (policy: P) => Steps<E>,
    manifests?: StaticManifests,
  ) {
    this.#manifests = manifests;
    this.#objects = objects;
    this.#resources = resources;
    this.#policies = names.policies;
    this.#bindings = names.bindings;
    this.#compile = compile;
  }

  /** True if the cache is loaded and has no bindings. */
  get idle(): boolean {
    if (this.#manifests?.objects().length) return false;
    this.#bindingResource ??= this.#find(this.#bindings);
    const bindings = this.#objects.stored(this.#bindingResource);
    return !(bindings instanceof Promise) && bindings.length === 0;
  }

  /** Those from files come first. A binding and its policy are both from files or both from the API. */
  hooks({ target: { resource } }: AdmissionRequest): Promise<readonly Hook<P, B, E>[]> {
    const objects = this.#manifests?.objects();
    if (!objects) return this.#fromApi();
    const ofKind = (suffix: string) =>
      objects.filter(({ kind }) => kind.endsWith(suffix)).map((object) => ({ object }));
    const fromFiles = getOrCreate(this.#joined, objects, () => this.#join(ofKind('Policy'), ofKind('Binding')));
    if (isPolicyConfiguration(resource.group, resource.data.resource)) return fromFiles;
    return Promise.all([fromFiles, this.#fromApi()]).then((both) => both.flat());
  }

  async #fromApi(): Promise<readonly Hook<P, B, E>[]> {
    this.#policyResource ??= this.#find(this.#policies);
    this.#bindingResource ??= this.#find(this.#bindings);
    const [policies, bindings] = [
      await this.#objects.stored(this.#policyResource),
      await this.#objects.stored(this.#bindingResource),
    ];
    const last = this.#last;
    if (last && last.policies === policies && last.bindings === bindings) return last.hooks;
    const hooks = this.#join(policies, bindings);
    this.#last = { policies, bindings, hooks };
    return hooks;
  }

  async #join(
    policies: readonly Pick<Stored, 'object'>[],
    bindings: readonly Pick<Stored, 'object'>[],
  ): Promise<readonly Hook<P, B, E>[]> {
    const byPolicy = new Map<string, B[]>();
    for (const { object } of bindings) {
      // Safe casts, here and for policies: decoded with the resource's schema.
      const binding = object as B;
      const { policyName = '' } = binding.spec;
      const known = byPolicy.get(policyName);
      if (known) known.push(binding);
      else byPolicy.set(policyName, [binding]);
    }
    const hooks: Hook<P, B, E>[] = [];
    const slice = timeSlices.request.begin();
    for (const { object } of policies) {
      const bound = byPolicy.get(object.metadata.name);
      if (!bound) continue;
      const policy = object as P;
      const evaluator = await getOrCreate(this.#compiled, policy, () => runSteps(this.#compile(policy)));
      hooks.push({ policy, evaluator, bindings: bound });
      if (slice.over) await slice.next();
    }
    return hooks;
  }

  #find(resource: string): ServedResource {
    const found = this.#resources.find('admissionregistration.k8s.io', 'v1', resource);
    if (!found) throw new Error(`the API server does not have ${resource}`);
    return found;
  }
}
