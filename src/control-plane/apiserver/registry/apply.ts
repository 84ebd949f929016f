import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { ApplyConflict, ApplyError, nameOf } from '../../../kube/api/machinery/managed-fields.ts';
import { apiVersionOf, type KubeObject, type Mutable, parseApiVersion } from '../../../kube/api/machinery/resource.ts';
import { DecodeError } from '../../../kube/schema/decode/decode.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import type { FieldSet } from '../../../kube/schema/managed-fields/field-set.ts';
import { runSteps, timeSlices } from '../../../lib/async/time-slices.ts';
import { WorkerLimitError } from '../../../lib/async/worker-queue.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import { decodeExpectedInSteps, type ExpectedKind } from './body.ts';
import { checkEntries } from './entry-limit.ts';
import { objectTooLarge } from './object-size.ts';
import { applyOwned } from './ownership.ts';
import { unstructuredErrorMessage } from './patch.ts';

export interface ApplyOptions {
  readonly manager: string;
  /** "" for the object itself. */
  readonly subresource: string;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly force: boolean;
  /** Of the request, if it has one. */
  readonly claim?: Claim | undefined;
  /** Fields that this endpoint cannot change. */
  readonly ignore: FieldSet | undefined;
}

/**
 * Applies a configuration to `live`, which is undefined on create. Returns the defaulted, canonical object with its
 * managedFields.
 * https://kubernetes.io/docs/reference/using-api/server-side-apply/
 */
export async function appliedObject(
  expected: ExpectedKind,
  live: KubeObject | undefined,
  config: unknown,
  options: ApplyOptions,
): Promise<Mutable<KubeObject>> {
  if (!isJsonObject(config)) throw errors.badRequest('error decoding patch: the apply configuration is not an object');
  checkKind(expected, config);
  const metadata = isJsonObject(config.metadata) ? config.metadata : {};
  if (Array.isArray(metadata.managedFields)) {
    throw errors.badRequest('metadata.managedFields must be nil');
  }
  const slice = timeSlices.request.begin();
  checkEntries(expected.schema, config, live);
  // Kubernetes overwrites a custom resource's creationTimestamp without parsing it.
  const given =
    expected.shape && typeof metadata.creationTimestamp === 'string'
      ? { ...config, metadata: { ...metadata, creationTimestamp: null } }
      : config;
  try {
    const applied = await applyOwned(expected, live, given, { ...options, apiVersion: apiVersionOf(expected) });
    if (slice.over) await slice.next();
    const { object } = await runSteps(decodeExpectedInSteps(expected, applied.object, true));
    if (slice.over) await slice.next();
    // Safe cast: the entries are new and owned by the object.
    object.metadata.managedFields = applied.managedFields as Mutable<typeof applied.managedFields>;
    return object;
  } catch (error) {
    if (error instanceof DecodeError) throw failed(notConverted(config, error.message));
    if (error instanceof ApplyConflict) throw errors.applyConflict(error.causes, error.message);
    if (error instanceof WorkerLimitError) throw objectTooLarge({ message: `server-side apply ${error.message}` });
    if (error instanceof ApplyError) throw failed(error.message);
    throw error;
  }
}

const failed = (message: string): ApiError =>
  new ApiError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 });

/** The error for a value that fits the schema but not the Go type: a bad time or quantity, or an overflow. */
function notConverted(config: JsonObject, why: string): string {
  const { version, kind } = typeOf(config);
  const to = `${version}, Kind=${kind}`;
  return `failed to convert new object (${nameOf(config)}) to proper version: unable to convert unstructured object to ${to}: ${unstructuredErrorMessage(why)}`;
}

/** Version and kind as Go prints them. The core group is empty, and an invalid apiVersion also clears the kind. */
function typeOf({ apiVersion, kind }: JsonObject): { readonly version: string; readonly kind: string } {
  const gv = typeof apiVersion === 'string' ? parseApiVersion(apiVersion) : undefined;
  const known = typeof kind === 'string' && (gv !== undefined || !apiVersion);
  return { version: gv ? `${gv.group}/${gv.version}` : '/', kind: known ? kind : '' };
}

/** Warns about duplicate fields, or throws BadRequest if validation is Strict. */
export function reportDuplicateFields(
  repeated: readonly string[] | undefined,
  fieldValidation: string | undefined,
  warn: (message: string) => void,
): void {
  if (!repeated?.length || fieldValidation === 'Ignore') return;
  if (fieldValidation === 'Strict') {
    const lines = repeated.join('\n  ');
    throw errors.badRequest(
      `error strict decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:\n  ${lines}`,
    );
  }
  for (const line of repeated) warn(line);
}

/** An applied configuration must have the endpoint's kind and apiVersion. */
function checkKind(expected: ExpectedKind, { apiVersion, kind }: JsonObject): void {
  if (kind === expected.kind && apiVersion === apiVersionOf(expected)) return;
  const named = typeOf({ apiVersion, kind });
  throw errors.badRequest(`invalid object type: ${named.version}, Kind=${named.kind}`);
}
