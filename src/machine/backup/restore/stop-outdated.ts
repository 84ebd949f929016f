// Keeps a workload's present pods away from restored data. Replacing its spec is not enough: a rollout starts the old pods too.
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import type { ClaimName, RestoreRequest } from '../model/request.ts';
import { type ApiObject, nameOf } from '../objects/objects.ts';
import type { ObjectStep } from './plan-objects.ts';
import { stopPatches, usesClaim } from './workloads.ts';
import { FIELD_MANAGER, pause } from './write-object.ts';

/** The pods have not started, because the volume is held. */
const STOP_MS = 120_000;

/** Stops the outdated workloads that use a held claim. They start again when their specs are replaced. */
export async function stopOutdated(
  request: RestoreRequest,
  steps: readonly ObjectStep[],
  claim: ClaimName,
): Promise<void> {
  const { client, clock, say } = request;
  const { namespace } = claim;
  for (const { outdated, type } of steps) {
    if (outdated?.metadata.namespace !== namespace || !usesClaim(outdated, claim.name)) continue;
    const { name } = outdated.metadata;
    const api = client.resource(type);
    const live = await api.get(namespace, name).catch(unlessNotFound);
    if (!live) continue;
    const spec = stopPatches(live)?.stop;
    if (spec) {
      say(`Stopping ${nameOf(live)} until its spec is restored.`);
      await api.patch(namespace, name, { type: 'merge', body: { spec } }, { fieldManager: FIELD_MANAGER });
    }
    // A run that has begun goes on.
    if (live.kind === 'CronJob') continue;
    const isStopped = async () => {
      const now = await api.get(namespace, name);
      if (fieldOf(now, 'status', 'observedGeneration') !== now.metadata.generation) return false;
      const { items } = await client.resource(pods).list(namespace);
      return !items.some((pod) => isOwnPod(live, pod) && !isPodTerminal(pod) && claimNamesOf(pod).includes(claim.name));
    };
    const deadline = clock.now() + STOP_MS;
    while (!(await isStopped())) {
      if (clock.now() > deadline)
        throw new Error(`${nameOf(live)} does not stop; if Flux or Argo CD starts it again, pause that first`);
      await pause(request, 100);
    }
  }
}

/** A Deployment's ReplicaSets are named after it and the hash of their template. A pod that is being deleted is never scheduled. */
function isOwnPod({ kind, metadata: { uid, name } }: ApiObject, { metadata }: Pod): boolean {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  if (!owner || metadata.deletionTimestamp) return false;
  return kind === 'Deployment' ? owner.name === `${name}-${metadata.labels?.['pod-template-hash']}` : owner.uid === uid;
}
