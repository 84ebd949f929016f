/** Field ownership as a job of plain data, so that a worker thread can compute it. */

import { type JsonSchema, structuralOf } from '../../../kube/api/crd/structural.ts';
import {
  ApplyConflict,
  ApplyError,
  applyConfiguration,
  type FieldManager,
  trackUpdate,
} from '../../../kube/api/machinery/managed-fields.ts';
import type { ManagedFieldsEntry } from '../../../kube/api/meta/v1.gen.ts';
import { model, modelOf } from '../../../kube/api/model.ts';
import { fieldsText } from '../../../kube/schema/json/fields-v1.ts';
import { isJsonObject, type JsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';
import { FieldSet } from '../../../kube/schema/managed-fields/field-set.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { inVersion, versionsKnown } from '../conversion/conversion.ts';
import { toModel } from '../custom/schema/model.ts';

/** Objects travel as JSON, which is several times faster than a structured clone. */
export interface OwnershipJob {
  readonly group: string;
  readonly kind: string;
  readonly type: string;
  readonly minor: Minor | undefined;
  /** For a custom resource: its schema, or `null`. */
  readonly customSchema: string | undefined;
  readonly by: Pick<FieldManager, 'manager' | 'apiVersion' | 'subresource' | 'now'>;
  readonly ignore: string | undefined;
  /** Undefined for an update. */
  readonly apply: { readonly force: boolean } | undefined;
  readonly live: string | undefined;
  /** The updated object, or the applied configuration. */
  readonly given: string;
}

export type OwnershipResult =
  | {
      /** The merged object of an apply. */
      readonly object: string | undefined;
      readonly entries: readonly (Omit<ManagedFieldsEntry, 'fieldsV1'> & { readonly fieldsV1: string })[] | undefined;
    }
  | { readonly conflicts: ApplyConflict['conflicts'] }
  | { readonly problem: string };

export function asObject(value: unknown): JsonObject {
  if (!isJsonObject(value)) throw new Error('the text is not a JSON object');
  return value;
}

function schemaOf({ type, minor, customSchema }: OwnershipJob) {
  if (customSchema === undefined) return modelOf(minor).type(type);
  const root: JsonSchema | null = jsonParse(customSchema);
  return toModel(root ? structuralOf(root) : undefined, type, model.type('meta/v1.ObjectMeta'));
}

const withTexts = (entries: readonly ManagedFieldsEntry[] | undefined) =>
  entries?.map((entry) => ({ ...entry, fieldsV1: isJsonObject(entry.fieldsV1) ? fieldsText(entry.fieldsV1) : '{}' }));

export function runOwnershipJob(job: OwnershipJob): OwnershipResult {
  const schema = schemaOf(job);
  const by = {
    ...job.by,
    ignore: job.ignore === undefined ? undefined : FieldSet.ofText(job.ignore),
    convert: (object: JsonObject, apiVersion: string) => inVersion(object, apiVersion, schema.minor),
    isKnownVersion: versionsKnown(job.group, job.kind, schema),
  };
  const live = job.live === undefined ? undefined : asObject(parseExactJson(job.live));
  const given = asObject(parseExactJson(job.given));
  if (!job.apply) return { object: undefined, entries: withTexts(trackUpdate(schema, live, given, by)) };
  try {
    const { object, managedFields } = applyConfiguration(schema, live, given, { ...by, ...job.apply });
    return { object: JSON.stringify(object), entries: withTexts(managedFields) };
  } catch (error) {
    if (error instanceof ApplyConflict) return { conflicts: error.conflicts };
    if (error instanceof ApplyError) return { problem: error.message };
    throw error;
  }
}
