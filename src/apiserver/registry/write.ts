import { errors } from '../../api/errors.ts';
import type { ObjectMeta } from '../../api/meta/v1.gen.ts';
import type { GroupResource, Mutable } from '../../api/resource.ts';
import type { Versions } from '../conversion/versions.ts';
import type { DeleteParameters, RequestContext, ServedResource, Target, WriteParameters } from '../interfaces/core.ts';

/** A write as the registry sees it: the target names what clients see, `storage` what is stored. */
export interface Write {
  readonly context: RequestContext;
  readonly target: Target;
  readonly storage: ServedResource;
  readonly dryRun: boolean;
  /** As the client gave them. */
  readonly options?: WriteParameters | DeleteParameters;
  /** One of a collection that is deleted: admission sees it without a name. */
  readonly ofCollection?: true;
  /** Who comes to own the fields that the write changes; absent where apply has settled that already. */
  readonly tracking?: { readonly manager: string; readonly subresource: string };
  /** Asked before an update creates what is not there: that takes the right to create, too. */
  readonly authorizeCreate?: () => Promise<void>;
  /** Of custom resources, which are written as `storage`, the version of the request, and converted to be stored. */
  readonly versions?: Versions;
  /** A patch: what it says of the uid is no precondition. */
  readonly patches?: true;
  /** False where admission saw another object that stands for this write (Scale). */
  readonly admission?: false;
}

export const groupResourceOf = (resource: ServedResource): GroupResource => ({
  group: resource.group,
  resource: resource.data.resource,
});

/** Joined, so that it is a plain string: it is compared for as long as the object lives. */
export const keyOf = (resource: ServedResource, namespace: string, name: string): string =>
  (resource.data.namespaced ? [resource.prefix, namespace, '/', name] : [resource.prefix, name]).join('');

/** The namespace of the path is the object's; throws BadRequest where it names another. */
export function setNamespace(meta: Mutable<ObjectMeta>, target: Target): void {
  if (target.resource.data.namespaced && meta.namespace && meta.namespace !== target.namespace) {
    throw errors.badRequest('the namespace of the provided object does not match the namespace sent on the request');
  }
  meta.namespace = target.resource.data.namespaced ? target.namespace : undefined;
}
