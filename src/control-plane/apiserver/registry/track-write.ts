import { errors } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf, type KubeObject, type Mutable } from '../../../kube/api/machinery/resource.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { WorkerLimitError } from '../../../lib/async/worker-queue.ts';
import { inVersion } from '../conversion/conversion.ts';
import { managedFieldsProblem } from './custom-field-managers.ts';
import { trackOwners } from './ownership.ts';
import { resetFields } from './reset-fields.ts';
import type { Write } from './write.ts';

/** Updates managedFields. It runs before admission and the strategy, whose changes have no manager. */
export function trackWrite(
  write: Write,
  object: Mutable<KubeObject>,
  live: KubeObject | undefined,
  values: number,
  clock: Clock,
): Promise<void> | undefined {
  const { storage, target, tracking } = write;
  if (!tracking) return undefined;
  const keep = (entries: KubeObject['metadata']['managedFields']): undefined => {
    // Safe cast: the entries are new and owned by the object.
    object.metadata.managedFields = entries as Mutable<typeof entries>;
  };
  if (storage.custom && managedFieldsProblem(storage, live, [live, object]) !== undefined) return keep(undefined);
  // In the request's version.
  const own = apiVersionOf(target.resource);
  const shown = (stored: KubeObject) => inVersion(stored as object as JsonObject, own, storage.schema.minor); // API objects are plain JSON objects
  const now = shown(object);
  const entries = trackOwners(
    {
      group: target.resource.group,
      kind: storage.data.kind,
      schema: now?.schema ?? storage.schema,
      shape: storage.custom?.shape,
    },
    live && (shown(live)?.object ?? live),
    now?.object ?? object,
    {
      manager: tracking.manager,
      subresource: tracking.subresource,
      apiVersion: now ? own : apiVersionOf(storage),
      now: clock.now(),
      claim: write.context.claim,
      ignore: resetFields(storage, tracking.subresource),
    },
    values,
  );
  if (!(entries instanceof Promise)) return keep(entries);
  return entries.then(keep, (error: unknown) => {
    if (!(error instanceof WorkerLimitError)) throw error;
    const remedy = 'split the object, or clear metadata.managedFields by setting it to [{}]';
    throw errors.entityTooLarge(`updating managedFields ${error.message}; ${remedy}`);
  });
}
