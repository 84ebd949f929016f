// What an object gets after it exists: its status, its field managers and its owners.
import { isReason, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { OwnerReference } from '../../../kube/api/meta/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { type ApiObject, objectsAt } from '../objects/objects.ts';
import type { ObjectStep, TypeFinder } from './plan-objects.ts';
import { isFinishedJob } from './portable.ts';
import { FIELD_MANAGER } from './write-object.ts';

/** The condition that must precede each final one. Older versions of Kubernetes did not write it. */
const PRECEDING: Readonly<Record<string, string>> = { Complete: 'SuccessCriteriaMet', Failed: 'FailureTarget' };

/** A custom resource's status may be the only record of its work, and a Job's says that it must not run again. */
export async function restoreStatus(
  client: Client,
  { source, type, isCustom, action }: Pick<ObjectStep, 'source' | 'type' | 'isCustom' | 'action'>,
  live: ApiObject,
): Promise<void> {
  const { namespace = '', name } = live.metadata;
  const api = client.resource(type);
  const update = (status: JsonObject) =>
    retryOnConflict(async () => api.updateStatus({ ...(await api.get(namespace, name)), status }));
  if (!isJsonObject(source.status)) return;
  if (isFinishedJob(source)) {
    if (!awaitsItsStatus(live, action)) return;
    if (!isFinishedJob(live)) await update(finalStatus(source.status));
    await api.patch(namespace, name, {
      type: 'merge',
      body: { spec: { suspend: fieldOf(source, 'spec', 'suspend') ?? false } },
    });
  } else if (isCustom && (action === 'create' || live.status === undefined)) {
    // The generation starts again, and the operator has to look at the object.
    const { observedGeneration: _, ...status } = source.status;
    await update(status).catch(async (error: unknown) => {
      // Its kind has no status subresource.
      if (!isReason(error, 'NotFound')) throw error;
      await api.patch(namespace, name, { type: 'merge', body: { status } });
    });
  }
}

/** Whether a restore has suspended the Job. One that its user suspended after it ran must stay as it is. */
export function awaitsItsStatus(job: ApiObject, action: ObjectStep['action']): boolean {
  const isOurs = job.metadata.managedFields?.some(({ manager }) => manager === FIELD_MANAGER) ?? action !== 'unchanged';
  // An earlier import has suspended it, because it still ran in the source.
  const hasNotRun = ['startTime', 'active', 'succeeded', 'failed'].every((key) => !fieldOf(job, 'status', key));
  return (isOurs || hasNotRun) && fieldOf(job, 'spec', 'suspend') === true;
}

function finalStatus(status: JsonObject): JsonObject {
  const conditions = objectsAt(status, 'conditions');
  const lacking = conditions.flatMap((one) => {
    const type = PRECEDING[String(one.type)];
    return type && !conditions.some((other) => other.type === type) ? [{ ...one, type }] : [];
  });
  return {
    ...status,
    active: 0,
    ready: 0,
    terminating: 0,
    uncountedTerminatedPods: {},
    conditions: [...lacking, ...conditions],
  };
}

/** Otherwise the restore would own every field, and the next server-side apply, such as Helm's, would conflict with it. */
export async function restoreManagers(
  client: Client,
  type: ResourceType,
  source: KubeObject,
  live: KubeObject,
): Promise<void> {
  const { namespace = '', name, managedFields: now } = live.metadata;
  if (!now?.some(({ manager }) => manager === FIELD_MANAGER)) return;
  const earlier = source.metadata.managedFields?.filter(
    ({ subresource, manager }) => subresource !== 'status' && manager !== FIELD_MANAGER,
  );
  // One empty entry clears the list.
  const managedFields = earlier?.length ? earlier : [{}];
  await client
    .resource(type)
    .patch(namespace, name, { type: 'merge', body: { metadata: { managedFields } } })
    .catch(unlessNotFound);
}

/**
 * Points the object at the owners of the same kinds and names in this cluster. One that does not exist is left out, because
 * the garbage collector would delete the object. Returns those.
 */
export async function linkOwners(
  { client, typeOf, isCopy }: { readonly client: Client; readonly typeOf: TypeFinder; readonly isCopy: boolean },
  source: KubeObject,
  target: KubeObject,
): Promise<OwnerReference[]> {
  const { namespace = '', name } = target.metadata;
  const [found, absent]: [OwnerReference[], OwnerReference[]] = [[], []];
  for (const reference of source.metadata.ownerReferences ?? []) {
    const type = typeOf(reference);
    // The original's owner would manage the copy as its own.
    const mayOwn = type && (type.namespaced ? namespace !== '' : !isCopy);
    const owner = mayOwn
      ? await client
          .resource(type)
          .get(type.namespaced ? namespace : '', reference.name)
          .catch(unlessNotFound)
      : undefined;
    if (owner?.metadata.uid && !owner.metadata.deletionTimestamp) found.push({ ...reference, uid: owner.metadata.uid });
    else absent.push(reference);
  }
  const type = typeOf(target);
  if (!type || found.length === 0) return absent;
  await retryOnConflict(async () => {
    const { ownerReferences: had = [], resourceVersion } = (await client.resource(type).get(namespace, name)).metadata;
    const hasController = had.some(({ controller }) => controller);
    const added = found.filter(
      ({ uid, controller }) => !had.some((one) => one.uid === uid) && !(controller && hasController),
    );
    const body = { metadata: { resourceVersion, ownerReferences: [...had, ...added] } };
    if (added.length > 0) await client.resource(type).patch(namespace, name, { type: 'merge', body });
  });
  return absent;
}
