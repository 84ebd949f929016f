/** Computes managedFields. For the largest objects one pass takes longer than other clients may wait, so a worker thread does it. */

import {
  type Applied,
  ApplyConflict,
  ApplyError,
  applyConfigurationInSteps,
  type FieldManager,
  isReset,
  trackUpdateInSteps,
} from '../../../kube/api/machinery/managed-fields.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { ManagedFieldsEntry } from '../../../kube/api/meta/v1.gen.ts';
import { canonicalFields, restoredFields, sourceOf, splitFields } from '../../../kube/schema/json/fields-v1.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { countValues } from '../../../kube/schema/json/json-limits.ts';
import { parseJsonInSteps } from '../../../kube/schema/json/json-pieces.ts';
import { shapeOf } from '../../../kube/schema/managed-fields/shape.ts';
import type { ObjectSchema } from '../../../kube/schema/model.ts';
import { runSteps, timeSlices } from '../../../lib/async/time-slices.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import { entryFile } from '../../../lib/process/entry-file.ts';
import { objectJson } from '../cache/stored-text.ts';
import { inVersion, versionsKnown } from '../conversion/conversion.ts';
import { runWorkerJob } from '../in-flight/workers.ts';
import type { VersionSchema } from '../interfaces/version-schema.ts';
import { asObject, type OwnershipJob, type OwnershipResult } from './ownership-job.ts';

export interface OwnedKind {
  readonly group: string;
  readonly kind: string;
  readonly schema: ObjectSchema;
  /** Set for custom resources. */
  readonly shape?: Pick<VersionSchema, 'described'>;
}

type Writer = Omit<FieldManager, 'convert' | 'knows'> & { readonly claim?: Claim | undefined };
type Entries = readonly ManagedFieldsEntry[] | undefined;

/** Values in the object and its managedFields, above which the worker is used. */
const MAX_INLINE_VALUES = 50_000;
const CHARACTERS_PER_FIELD = 12;

/** In a build, the worker is a separate file next to the bundle. */
const program = entryFile('ownership-worker', import.meta.url);
const TIMEOUT_MS = 30_000;

const managerOf = ({ group, kind, schema }: OwnedKind, by: Writer): FieldManager => ({
  manager: by.manager,
  subresource: by.subresource,
  apiVersion: by.apiVersion,
  convert: (object, apiVersion) => inVersion(object, apiVersion, schema.minor),
  isKnownVersion: versionsKnown(group, kind, schema),
  now: by.now,
  ignore: by.ignore,
});

const metadataOf = (object: object): KubeObject['metadata'] => Reflect.get(object, 'metadata');

function ownedValues(entries: Entries): number {
  let values = 0;
  for (const { fieldsV1 } of entries ?? []) {
    const text = isJsonObject(fieldsV1) ? sourceOf(fieldsV1)?.text : undefined;
    values += text === undefined ? countValues(fieldsV1) : text.length / CHARACTERS_PER_FIELD;
  }
  return values + (entries?.length ?? 0);
}

/** The managedFields after a create, update or patch of an object with `values` values. Rejects with WorkerLimitError. */
export function trackOwners(
  kind: OwnedKind,
  live: object | undefined,
  next: object,
  by: Writer,
  values: number,
): Entries | Promise<Entries> {
  const [before, given] = [live && metadataOf(live).managedFields, metadataOf(next).managedFields];
  // Resetting managedFields needs no work, however large they are.
  if (live && by.subresource === '' && isReset(given)) return undefined;
  const isTracked = !live || before?.length || given?.length;
  if (
    !isTracked ||
    values + Math.max(ownedValues(before), given === before ? 0 : ownedValues(given)) <= MAX_INLINE_VALUES
  )
    return runSteps(trackUpdateInSteps(kind.schema, live, next, managerOf(kind, by)));
  return inWorker(kind, live, () => objectJson(next), by, undefined).then(({ managedFields }) => managedFields);
}

/** Server-side apply. Throws ApplyConflict, ApplyError and WorkerLimitError. */
export function applyOwned(
  kind: OwnedKind,
  live: KubeObject | undefined,
  config: JsonObject,
  by: Writer & { readonly force: boolean },
): Applied | Promise<Applied> {
  const { force } = by;
  if (countValues(config) + (ownedValues(live?.metadata.managedFields) || countValues(live)) <= MAX_INLINE_VALUES)
    return runSteps(applyConfigurationInSteps(kind.schema, live, config, { ...managerOf(kind, by), force }));
  return inWorker(kind, live, () => JSON.stringify(config), by, { force });
}

async function inWorker(
  { group, kind, schema, shape }: OwnedKind,
  live: object | undefined,
  given: () => string,
  { manager, apiVersion, subresource, now, ignore, claim }: Writer,
  apply: OwnershipJob['apply'],
): Promise<Applied> {
  const prepare = async (): Promise<OwnershipJob> => {
    await timeSlices.request.next();
    const before = live && objectJson(live);
    await timeSlices.request.next();
    const { root, preserves } = shape?.described ?? {};
    return {
      group,
      kind,
      type: schema.name,
      minor: schema.minor,
      customSchema: shape && JSON.stringify(root && !preserves ? root.schema : null),
      by: { manager, apiVersion, subresource, now },
      ignore: ignore?.empty ? undefined : ignore?.text,
      apply,
      live: before,
      given: given(),
    };
  };
  const result = await runWorkerJob<OwnershipJob, OwnershipResult>({ program, timeoutMs: TIMEOUT_MS, prepare, claim });
  if ('conflicts' in result) throw new ApplyConflict(result.conflicts);
  if ('problem' in result) throw new ApplyError(result.problem);
  await timeSlices.request.next();
  const managedFields = result.entries?.map((entry) => {
    // The worker has reconciled these with the schema. Recording that avoids parsing them when the object is parsed
    // again.
    if (entry.apiVersion === apiVersion) return { ...entry, fieldsV1: restoredFields(entry.fieldsV1, shapeOf(schema)) };
    const keys = splitFields(entry.fieldsV1, Number.POSITIVE_INFINITY)?.keys ?? [];
    return { ...entry, fieldsV1: canonicalFields(entry.fieldsV1, keys) };
  });
  await timeSlices.request.next();
  return { object: asObject(await runSteps(parseJsonInSteps(result.object ?? '{}'))), managedFields };
}
