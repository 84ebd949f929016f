import { deployments, replicasets, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import type { Scale } from '../../../kube/api/autoscaling/v1.gen.ts';
import { type Pod, replicationcontrollers } from '../../../kube/api/core/v1.gen.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import { groupResourceName, type KubeObject, parseApiVersion } from '../../../kube/api/machinery/resource.ts';
import type { OwnerReference } from '../../../kube/api/meta/v1.gen.ts';
import { resolveControllerRef } from '../../../kube/client/controller-ref.ts';
import type { ResourceCatalog } from '../../../kube/component-base/resource-catalog.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { ControllerContext } from '../shared/context.ts';

/** A pod's controller has no size, which only a change of an object can mend. */
export class NoScaleError extends Error {}

export interface Scales {
  /** The sum of the replicas of the pods' controllers. */
  readonly total: number;
  /** Names of pods without a controller. */
  readonly unmanaged: readonly string[];
}

/** What a lookup has read, so that the budget can be reconciled when that changes. */
export class ScaleSources {
  /** The UIDs of the pods' controllers and of their Deployments, whether they exist or not. */
  readonly owners = new Set<string>();
  /** Whether one of them is of a kind that is not watched. */
  hasUnwatched = false;
}

interface Workload extends KubeObject {
  readonly spec: { readonly replicas?: number };
}

interface Found {
  readonly uid: string;
  readonly scale: number;
}

/** Looks up the desired replicas of pods' controllers. */
export class ScaleFinder {
  readonly #client: ControllerContext['client'];
  readonly #catalog: ResourceCatalog;
  readonly #informers;

  constructor({ client, informers }: ControllerContext, catalog: ResourceCatalog) {
    this.#client = client;
    this.#catalog = catalog;
    this.#informers = {
      deployments: informers.informer(deployments),
      replicaSets: informers.informer(replicasets),
      statefulSets: informers.informer(statefulsets),
      replicationControllers: informers.informer(replicationcontrollers),
    };
  }

  get waitFor(): readonly { readonly hasSynced: Promise<void> }[] {
    return Object.values(this.#informers);
  }

  /** Reports workloads that come, go, or change their size or controller. Returns functions that stop it. */
  observe(onChange: (workload: KubeObject) => void): (() => void)[] {
    const onUpdate = (before: Workload, now: Workload) => {
      if (before.spec.replicas !== now.spec.replicas || controllerOf(before)?.uid !== controllerOf(now)?.uid)
        onChange(now);
    };
    return Object.values(this.#informers).map((one) =>
      one.addHandler({ onAdd: onChange, onUpdate, onDelete: onChange }),
    );
  }

  /** Throws when a pod's controller is gone or has no scale. */
  async scalesOf(pods: readonly Pod[], sources: ScaleSources): Promise<Scales> {
    const unmanaged: string[] = [];
    const asked = new Set<string>();
    const scales = new Map<string, number>();
    for (const pod of pods) {
      const reference = controllerOf(pod);
      if (!reference) {
        unmanaged.push(pod.metadata.name);
        continue;
      }
      if (asked.has(reference.uid)) continue;
      asked.add(reference.uid);
      const found = await this.#find(pod.metadata.namespace ?? '', reference, sources);
      if (!found) throw new NoScaleError(`found no controllers for pod ${quote(pod.metadata.name)}`);
      scales.set(found.uid, found.scale);
    }
    return { total: [...scales.values()].reduce((sum, scale) => sum + scale, 0), unmanaged };
  }

  async #find(namespace: string, reference: OwnerReference, sources: ScaleSources): Promise<Found | undefined> {
    sources.owners.add(reference.uid);
    const { deployments, replicaSets, statefulSets, replicationControllers } = this.#informers;
    const plain =
      resolveControllerRef(replicationControllers, namespace, reference) ??
      resolveControllerRef(statefulSets, namespace, reference);
    if (plain) return { uid: plain.metadata.uid, scale: plain.spec.replicas ?? 1 };
    const set = resolveControllerRef(replicaSets, namespace, reference);
    if (set) {
      // Use the Deployment's scale, since a ReplicaSet has only part of it.
      const above = controllerOf(set);
      if (above) sources.owners.add(above.uid);
      const owner = resolveControllerRef(deployments, namespace, above) ?? set;
      return { uid: owner.metadata.uid, scale: owner.spec.replicas ?? 1 };
    }
    sources.hasUnwatched = true;
    return this.#ask(namespace, reference);
  }

  /** Reads the scale subresource of any other controller. Undefined if the controller is gone. */
  async #ask(namespace: string, { apiVersion, kind, name, uid }: OwnerReference): Promise<Found | undefined> {
    const type = this.#catalog.byKind(parseApiVersion(apiVersion)?.group ?? '', kind);
    if (!type) throw new NoScaleError(`no matches for kind ${quote(kind)} in version ${quote(apiVersion)}`);
    try {
      const scale = await this.#client.resource(type).getSubresource<Scale>(namespace, name, 'scale');
      return scale.metadata.uid === uid ? { uid, scale: scale.spec?.replicas ?? 0 } : undefined;
    } catch (error) {
      if (!isNotFound(error)) throw error;
      // The details name the object if it is missing, but not if the subresource is.
      if (error.status.details?.name === name) return undefined;
      throw new NoScaleError(`${groupResourceName(type)} does not implement the scale subresource`);
    }
  }
}
