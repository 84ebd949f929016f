import type { KubeObject, Mutable } from '../../../api/machinery/resource.ts';
import { deepEqual } from '../../../schema/json/equal.ts';

export interface WithSpec extends KubeObject {
  readonly spec?: unknown;
  readonly status?: unknown;
}

/** Keeps the old status, and increments the generation if the spec changed. */
export function updateSpec<T extends WithSpec>(object: Mutable<T>, old: T): void {
  keepStatus(object, old);
  const halves = object as Mutable<WithSpec>;
  if (!deepEqual(halves.spec, old.spec)) incrementGeneration(object, old);
}

export function keepStatus<T extends WithSpec>(object: Mutable<T>, old: T): void {
  const halves = object as Mutable<WithSpec>;
  if (old.status === undefined) delete halves.status;
  else halves.status = old.status;
}

/** An update of the status leaves the spec as it is. */
export function updateStatus<T extends WithSpec>(object: Mutable<T>, old: T): void {
  (object as Mutable<WithSpec>).spec = old.spec;
}

/** Like `updateStatus`, for kinds whose status updates cannot change metadata either. */
export function updateOnlyStatus<T extends WithSpec>(object: Mutable<T>, old: T): void {
  updateStatus(object, old);
  const meta = (object as Mutable<WithSpec>).metadata;
  const { labels, annotations, finalizers, ownerReferences } = old.metadata as Mutable<WithSpec>['metadata'];
  Object.assign(meta, { labels, annotations, finalizers, ownerReferences });
}

export function incrementGeneration<T extends KubeObject>(object: Mutable<T>, old: T): void {
  (object as Mutable<KubeObject>).metadata.generation = (old.metadata.generation ?? 0) + 1;
}

/** Generation tracking for kinds without a status. Any change outside metadata counts. */
export const countsChanges = {
  prepareForCreate: (object: Mutable<KubeObject>): void => {
    object.metadata.generation = 1;
  },
  prepareForUpdate: (object: Mutable<KubeObject>, old: KubeObject): void => {
    const { metadata: _now, ...content } = object;
    const { metadata: _then, ...before } = old;
    if (!deepEqual(content, before)) incrementGeneration(object, old);
  },
};
