/** The scheduler's writes to claims, which match kube-scheduler's. */
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { deleteProtectionFinalizer } from '../../../kube/api/helpers/resource-claims.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import { type AllocationResult, type ResourceClaim, resourceclaims } from '../../../kube/api/resource/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Mappings } from './extended-resources.ts';

const REREAD_DELAY_MS = 1000;

/** Retries with the current claim after a conflict. */
async function write(
  client: Client,
  claim: ResourceClaim,
  change: (current: ResourceClaim) => Promise<ResourceClaim>,
): Promise<ResourceClaim> {
  const { namespace = '', name } = claim.metadata;
  return retryOnConflict(async (attempt) =>
    change(attempt === 1 ? claim : await client.resource(resourceclaims).get(namespace, name)),
  );
}

/**
 * Reserves a claim for a pod, and writes its allocation if it has none. The finalizer is added first, so that an
 * allocated claim cannot disappear.
 */
export function reserveClaim(
  client: Client,
  clock: Clock,
  claim: ResourceClaim,
  found: AllocationResult | undefined,
  { metadata }: Pod,
): Promise<ResourceClaim> {
  const resource = client.resource(resourceclaims);
  const user = { resource: 'pods', name: metadata.name, uid: metadata.uid };
  return write(client, claim, async (current) => {
    const { finalizers = [], deletionTimestamp } = current.metadata;
    if (deletionTimestamp) throw new Error(`claim ${keyOf(claim)} got deleted in the meantime`);
    if (found && current.status.allocation) {
      throw new Error(`claim ${keyOf(claim)} got allocated elsewhere in the meantime`);
    }
    const guarded =
      !found || finalizers.includes(deleteProtectionFinalizer)
        ? current
        : await resource.update({
            ...current,
            metadata: { ...current.metadata, finalizers: [...finalizers, deleteProtectionFinalizer] },
          });
    const { status } = guarded;
    const allocation = found ?? status.allocation;
    const allocationTimestamp = allocation?.allocationTimestamp ?? formatTime(clock.now());
    return resource.updateStatus({
      ...guarded,
      status: {
        ...status,
        ...(allocation && { allocation: { ...allocation, allocationTimestamp } }),
        reservedFor: [...(status.reservedFor ?? []), user],
      },
    });
  });
}

/** Reads a claim from the server, retrying until that succeeds. Undefined if it is deleted or the signal aborts. */
export async function readClaim(
  client: Client,
  clock: Clock,
  { metadata: { namespace = '', name } }: ResourceClaim,
  signal: AbortSignal,
): Promise<ResourceClaim | undefined> {
  do {
    try {
      return await client.resource(resourceclaims).get(namespace, name);
    } catch (error) {
      if (isNotFound(error)) break;
      await clock.sleep(REREAD_DELAY_MS, signal);
    }
  } while (!signal.aborted);
  return undefined;
}

/** Removes the pod's reservation. The claim stays allocated. */
export async function unreserveClaim(client: Client, { metadata }: ResourceClaim, pod: Pod): Promise<void> {
  const { namespace = '', name, uid } = metadata;
  const body = { metadata: { uid }, status: { reservedFor: [{ $patch: 'delete', uid: pod.metadata.uid }] } };
  await client.resource(resourceclaims).patch(namespace, name, { type: 'strategic', body }, { subresource: 'status' });
}

/** Deallocates a claim that no other pod uses. */
export async function deallocateClaim(client: Client, claim: ResourceClaim): Promise<void> {
  await client.resource(resourceclaims).updateStatus({ ...claim, status: {} });
}

export async function deleteClaim(client: Client, claim: ResourceClaim): Promise<void> {
  const resource = client.resource(resourceclaims);
  const { namespace = '', name } = claim.metadata;
  try {
    await write(client, claim, (current) => {
      const finalizers = current.metadata.finalizers?.filter((finalizer) => finalizer !== deleteProtectionFinalizer);
      return resource.update({ ...current, metadata: { ...current.metadata, finalizers } });
    });
    await resource.delete(namespace, name, { preconditions: { uid: claim.metadata.uid } });
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/** Creates the claim for a pod's extended resources. */
export function createClaim(client: Client, { metadata, spec }: ResourceClaim): Promise<ResourceClaim> {
  const { namespace = '', generateName, ownerReferences, annotations } = metadata;
  return client.resource(resourceclaims).create(namespace, {
    metadata: { generateName, ownerReferences, annotations },
    spec,
  });
}

/** Writes the container-to-request mappings for the kubelet. */
export async function writeMappings(
  client: Client,
  { metadata }: Pod,
  resourceClaimName: string,
  requestMappings: Mappings,
): Promise<void> {
  const body = { status: { extendedResourceClaimStatus: { resourceClaimName, requestMappings } } };
  await client
    .resource(pods)
    .patch(metadata.namespace ?? '', metadata.name, { type: 'strategic', body }, { subresource: 'status' });
}

/** Tells the kubelet and quotas what the pod's devices take from the node. An empty list clears an earlier attempt's. */
export async function writeExtraResources(
  client: Client,
  { metadata: { namespace = '', name, uid } }: Pod,
  extraNodeAllocatableResources: Pod['status']['extraNodeAllocatableResources'] = [],
): Promise<void> {
  const body = { metadata: { uid }, status: { extraNodeAllocatableResources } };
  await client.resource(pods).patch(namespace, name, { type: 'merge', body }, { subresource: 'status' });
}
