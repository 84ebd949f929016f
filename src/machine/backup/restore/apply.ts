// Carries out a plan. It goes on after a failure, unless that could start a pod without its data.
import { persistentvolumeclaims, persistentvolumes } from '../../../kube/api/core/v1.gen.ts';
import { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { ClusterVolume } from '../../../node/volumes/exports.ts';
import { claimKey, isCopy, type RestoredVolume, type RestoreRequest, selectedClaims } from '../model/request.ts';
import { nameOf } from '../objects/objects.ts';
import { VOLUMES_RANK } from './order.ts';
import type { ClaimStep, FillStep } from './plan-claims.ts';
import type { ObjectStep, TypeFinder } from './plan-objects.ts';
import { createPlainClaim, fillVolume, giveBack, holdVolume, stopUsers } from './restore-claims.ts';
import { linkOwners, restoreManagers, restoreStatus } from './settle.ts';
import { stopOutdated } from './stop-outdated.ts';
import { pause, writeObject } from './write-object.ts';

/** How long objects are tried again that wait for a CRD, a service account or a webhook's pods. */
const RETRY_MS = 120_000;
const MAX_FAILURES_NAMED = 50;

export interface Plan {
  readonly objects: readonly ObjectStep[];
  readonly claims: readonly ClaimStep[];
  readonly typeOf: TypeFinder;
}

const mayPass = (error: unknown): boolean =>
  error instanceof ApiError &&
  (error.code >= 500 ||
    [404, 405, 409, 429].includes(error.code) ||
    /serviceaccount .* not found|status unknown for quota/.test(error.message));

export async function applyPlan(
  request: RestoreRequest,
  plan: Plan,
  note: (text: string) => void,
): Promise<RestoredVolume[]> {
  const { client, clock, signal } = request;
  const linking = { client, typeOf: plan.typeOf, isCopy: isCopy(request) };
  const failures = new Map<string, unknown>();
  const attempt = (title: string, work: () => Promise<unknown>): Promise<boolean> => {
    signal.throwIfAborted();
    failures.delete(title);
    return work().then(
      () => true,
      (error: unknown) => !failures.set(title, error),
    );
  };
  const pairs: { readonly source: KubeObject; readonly wanted: KubeObject }[] = [
    ...plan.objects,
    // Under another name, a claim is not what its owner made.
    ...(linking.isCopy && selectedClaims(request.selection)
      ? []
      : plan.claims.filter((one) => !one.live && isCreated(request, one))),
  ];
  const dependents = Map.groupBy(
    pairs.flatMap((pair) => (pair.source.metadata.ownerReferences ?? []).map(({ uid }) => ({ uid, ...pair }))),
    ({ uid }) => uid,
  );
  const write = (step: ObjectStep) =>
    attempt(nameOf(step.wanted), async () => {
      const live = await writeObject(request, step, note);
      // At once, because an operator may be looking. What fails here is linked again at the end.
      for (const { source, wanted } of dependents.get(step.source.metadata.uid ?? '') ?? [])
        await linkOwners(linking, source, wanted).catch(() => {});
      await restoreStatus(client, step, live);
      await restoreManagers(client, step.type, step.source, live);
    });
  const writeAll = async (steps: readonly ObjectStep[]) => {
    for (const group of Map.groupBy(steps, ({ rank }) => rank).values())
      await inParallel(group, async (step) => void (await write(step)), 8);
  };
  const retry = async (steps: readonly ObjectStep[]) => {
    const deadline = clock.now() + RETRY_MS;
    for (let delay = 100; clock.now() < deadline; delay = Math.min(delay * 2, 5000)) {
      const waiting = steps.filter(({ wanted }) => mayPass(failures.get(nameOf(wanted))));
      if (waiting.length === 0) return;
      await pause(request, delay);
      await writeAll(waiting);
    }
  };
  const requireSuccess = (rest: string) => {
    const lines = [...failures].slice(0, MAX_FAILURES_NAMED).map(([title, error]) => `  ${title}: ${messageOf(error)}`);
    if (failures.size > lines.length) lines.push(`  and ${failures.size - lines.length} more`);
    if (failures.size > 0)
      throw new Error(
        `not restored:\n${lines.join('\n')}\n${rest} Remove the cause, and run the command again to finish`,
      );
  };

  await writeAll(plan.objects.filter(({ rank }) => rank < VOLUMES_RANK));
  const { volumes, isSafe } = await restoreClaims(request, plan, attempt);
  if (!isSafe) requireSuccess('No workload was restored.');
  const lastRank = VOLUMES_RANK + 4;
  await writeAll(plan.objects.filter(({ rank }) => rank >= VOLUMES_RANK && rank < lastRank));
  await retry(plan.objects);
  const last = plan.objects.filter(({ rank }) => rank === lastRank);
  await writeAll(last);
  await retry(last);
  for (const { source, wanted } of pairs.filter(({ source }) => source.metadata.ownerReferences?.length)) {
    if (failures.has(nameOf(wanted))) continue;
    await attempt(nameOf(wanted), async () => {
      for (const { kind, name } of await linkOwners(linking, source, wanted))
        note(`${nameOf(wanted)} is no longer owned by ${kind} ${name}, which was not restored.`);
    });
  }
  requireSuccess('Everything else was restored.');
  return volumes;
}

/** Whether the step leaves a claim where there was none. A claim that is selected alone is not created without its data. */
export const isCreated = ({ selection }: RestoreRequest, { action, live }: ClaimStep): boolean =>
  !live && (action !== 'wait' || !selectedClaims(selection));

/** `isSafe`: every claim exists and has its data or is held, so that workloads can be created. */
async function restoreClaims(
  request: RestoreRequest,
  { claims: steps, objects }: Plan,
  attempt: (title: string, work: () => Promise<unknown>) => Promise<boolean>,
): Promise<{ readonly volumes: RestoredVolume[]; readonly isSafe: boolean }> {
  const { client } = request;
  const others = steps.length > 0 ? (await client.resource(persistentvolumes).list('')).items : [];
  const held = new Map<FillStep, ClusterVolume>();
  const volumes: RestoredVolume[] = [];
  let isSafe = true;
  // All are held before any is filled, so that no pod starts with one old and one restored volume.
  for (const step of steps) {
    const isDone = await attempt(nameOf(step.wanted), async () => {
      if (step.action === 'fill') held.set(step, await holdVolume(request, step, others));
      else if (isCreated(request, step)) await createPlainClaim(request, step);
      else return;
      const live = await client.resource(persistentvolumeclaims).get(step.to.namespace, step.to.name);
      await restoreManagers(client, persistentvolumeclaims, step.source, live);
    });
    isSafe &&= isDone;
  }
  const failed = new Map<FillStep, unknown>();
  const changed = new Set<string>();
  // A restored replica would catch up from one that still runs, which undoes the restore.
  const stops = new Map<string, Promise<void>>();
  const stopAllIn = async (namespace: string) => {
    for (const [{ to }, volume] of held) if (to.namespace === namespace) await stopUsers(request, volume);
  };
  for (const [step, volume] of held) {
    try {
      request.signal.throwIfAborted();
      await getOrCreate(stops, step.to.namespace, () => stopAllIn(step.to.namespace));
      const beforeRelease = () => {
        changed.add(step.to.namespace);
        return stopOutdated(request, objects, step.to);
      };
      volumes.push(await fillVolume(request, step, volume, beforeRelease));
    } catch (error) {
      failed.set(step, error);
    }
  }
  const outcomes: [string, string][] = [];
  for (const [step, volume] of held) {
    if (!failed.has(step)) continue;
    const isMixed = changed.has(step.to.namespace);
    const outcome = isMixed ? 'its pods wait for the data' : await giveBack(request, step, volume);
    outcomes.push([`the data of the claim ${claimKey(step.to)}`, `${messageOf(failed.get(step))}; ${outcome}`]);
  }
  for (const [title, message] of outcomes) await attempt(title, () => Promise.reject(new Error(message)));
  return { volumes, isSafe: isSafe && failed.size === 0 };
}
