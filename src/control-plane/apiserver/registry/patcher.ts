import { errors } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { Model } from '../../../kube/schema/resolve.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { runSteps } from '../../../lib/async/time-slices.ts';
import type { PatchBody, PatchParameters, RequestContext, Target } from '../interfaces/core.ts';
import { appliedObject, reportDuplicateFields } from './apply.ts';
import { checkManagedFields } from './custom-field-managers.ts';
import { patchedObject } from './patch.ts';
import { resetFields } from './reset-fields.ts';
import { checkIdentity, expectedKind } from './targets.ts';
import { groupResourceOf } from './write.ts';

/**
 * Returns a function that applies the patch to the current object, once per attempt. Only apply can create a missing
 * object.
 */
export function patcher(
  context: RequestContext,
  target: Target,
  patch: PatchBody,
  options: PatchParameters,
  { model, clock }: { readonly model: Model; readonly clock: Clock },
): (original: KubeObject | undefined) => Mutable<KubeObject> | Promise<Mutable<KubeObject>> {
  const expected = expectedKind(model, target);
  const { type } = patch;
  if (type === 'apply') {
    const applying = {
      manager: options.fieldManager ?? '',
      subresource: target.subresource,
      force: options.force ?? false,
      claim: context.claim,
      ignore: target.subresource === 'scale' ? undefined : resetFields(target.resource, target.subresource),
    };
    return async (original) => {
      if (patch.refusal) throw patch.refusal;
      checkManagedFields(target, original);
      const object = await appliedObject(expected, original, patch.value, { ...applying, now: clock.now() });
      reportDuplicateFields(patch.repeated, options.fieldValidation, (message) => context.warn(message));
      const { uid } = object.metadata;
      if (uid && !original) {
        const why = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`;
        throw errors.conflict(groupResourceOf(target.resource), target.name, why);
      }
      checkIdentity(object, target);
      return object;
    };
  }
  let warned = false;
  const warn = (message: string) => {
    if (!warned) context.warn(message);
  };
  const finish = (object: Mutable<KubeObject>) => {
    warned = true;
    checkIdentity(object, target);
    return object;
  };
  return (original) => {
    if (!original) throw errors.notFound(groupResourceOf(target.resource), target.name);
    if (patch.refusal) throw patch.refusal;
    const object = runSteps(patchedObject(expected, original, { ...patch, type }, options.fieldValidation, warn));
    return object instanceof Promise ? object.then(finish) : finish(object);
  };
}
