import { errors } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { toServedVersion, type Versions } from '../conversion/versions.ts';
import type { ScalePaths, Stored, Target } from '../interfaces/core.ts';
import type { Registry } from './registry.ts';
import {
  asScale,
  builtinScale,
  checkScaled,
  scaleOf,
  scaleWithManagedFields,
  trackScale,
  validateScale,
  withScale,
} from './scale.ts';
import { unstoredResponse } from './targets.ts';
import { groupResourceOf, type Write } from './write.ts';

export const scalePathsOf = ({ resource }: Target): ScalePaths => resource.custom?.scale ?? builtinScale;

/**
 * PUT and PATCH of the scale subresource. Admission and field management see the Scale from `make`; the parent object
 * is stored.
 */
export async function updateScale(
  registry: Registry,
  versions: Versions,
  write: Write,
  make: (current: KubeObject) => Mutable<KubeObject> | Promise<Mutable<KubeObject>>,
): Promise<{ stored: Stored; created: boolean }> {
  const { target } = write;
  const { tracking, ...untracked } = write;
  const paths = scalePathsOf(target);
  const { admission } = registry;
  const { stored } = await registry.update(
    { ...untracked, target: { ...target, subresource: '' }, admission: false },
    async (old) => {
      if (!old) throw errors.notFound(groupResourceOf(target.resource), target.name);
      const { object: parent } = await toServedVersion(versions, old);
      const before = scaleWithManagedFields(parent, paths, target.resource.custom !== undefined);
      const object = await make(before);
      if (tracking) trackScale(before, object, { ...tracking, now: registry.clock.now() });
      const request = registry.admissionOf('UPDATE', write, object, before, target.name);
      if (request) {
        await admission.mutate(request);
        await admission.validate(request);
      }
      if (target.resource.custom) checkScaled(asScale(object), paths);
      else {
        validateScale(
          asScale(object),
          { ...object.metadata, namespace: target.namespace },
          target.resource.schema.minor,
        );
        checkUid(target, object.metadata.uid, parent.metadata.uid);
      }
      return withScale(parent, asScale(object), paths);
    },
  );
  const { object } = await toServedVersion(versions, stored);
  return { stored: unstoredResponse(scaleOf(object, paths), stored), created: false };
}

function checkUid({ resource, name }: Target, given: string | undefined, stored: string | undefined): void {
  if (!given || given === stored) return;
  const why = `Precondition failed: UID in precondition: ${given}, UID in object meta: ${stored}`;
  throw errors.conflict({ group: resource.group, resource: `${resource.data.resource}/scale` }, name, why);
}
