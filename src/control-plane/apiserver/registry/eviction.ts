import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isConditionTrue, setCondition } from '../../../kube/api/machinery/conditions.ts';
import { ApiError, errors, isConflict } from '../../../kube/api/machinery/errors.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { DeleteOptions, Status } from '../../../kube/api/meta/v1.gen.ts';
import type { Eviction, PodDisruptionBudget } from '../../../kube/api/policy/v1.gen.ts';
import { fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import type { Entry } from '../cache/entry.ts';
import type { DeleteParameters } from '../interfaces/core.ts';
import type { Resources } from '../resources/resource-table.ts';
import { deleteObject } from './delete.ts';
import { validateDeleteOptions } from './options.ts';
import { successAt } from './pods.ts';
import type { Registry } from './registry.ts';
import { MODIFIED } from './update-checks.ts';
import { groupResourceOf, type Write } from './write.ts';

/** Maximum size of a budget's disruptedPods, the evictions that its controller has not seen yet. */
const MAX_DISRUPTED = 2000;
const MAX_RACES = 20;

/**
 * POST pods/NAME/eviction: deletes the pod where its disruption budget allows.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/api-eviction/
 */
export async function evictPod(
  registry: Registry,
  resources: Resources,
  write: Write,
  body: KubeObject,
): Promise<Status & KubeObject> {
  // Safe cast: decoded as an Eviction.
  const { deleteOptions } = body as unknown as Eviction;
  if (deleteOptions?.ignoreStoreReadErrorWithClusterBreakingPotential) {
    const path = Path.of('deleteOptions', 'ignoreStoreReadErrorWithClusterBreakingPotential');
    const problem = fieldErrors.invalid(path, true, 'can not be set for pod eviction, try after removing the option');
    throw errors.invalid({ group: 'policy', kind: 'Eviction' }, write.target.name, [problem]);
  }
  const options = optionsOf(deleteOptions, write);
  validateDeleteOptions(options);
  // Admission already ran for the eviction.
  const deletion: Write = { ...write, dryRun: (options.dryRun?.length ?? 0) > 0, admission: false };
  const { target, storage } = write;
  const asked = options.preconditions?.resourceVersion !== undefined;
  for (let race = 1; ; race++) {
    const entry = await registry.reader.get(storage, target.namespace, target.name);
    if (!entry) throw errors.notFound(groupResourceOf(target.resource), target.name);
    const pod = entry.object as Pod;
    const ended = isEnded(pod);
    const free = ended || pod.status?.phase === 'Pending';
    const guarded = free ? !ended : await takeFromBudget(registry, resources, deletion, pod);
    // If a precondition fails, skip the condition and let the delete report the error.
    const marked = meetsPreconditions(entry, options) ? await mark(registry, deletion, entry, pod) : entry;
    const version = { resourceVersion: String((marked ?? entry).revision) };
    // The client's own resourceVersion is replaced only if it matched, and the condition was added since.
    const replaces = asked ? marked !== entry : guarded;
    const guardedOptions = replaces ? { ...options, preconditions: { ...options.preconditions, ...version } } : options;
    try {
      if (!marked) throw errors.conflict(groupResourceOf(target.resource), target.name, MODIFIED);
      const { stored } = await deleteObject(
        registry,
        { ...deletion, target: { ...target, subresource: '' } },
        guardedOptions,
      );
      return successAt(write, stored);
    } catch (error) {
      if (!isConflict(error) || asked || race >= MAX_RACES) throw error;
    }
  }
}

function meetsPreconditions({ revision, object }: Entry, { preconditions }: DeleteParameters): boolean {
  const { uid = object.metadata.uid, resourceVersion = String(revision) } = preconditions ?? {};
  return uid === object.metadata.uid && resourceVersion === String(revision);
}

/**
 * Adds the DisruptionTarget condition. Returns undefined on a conflict.
 * https://kubernetes.io/docs/concepts/workloads/pods/disruptions/#pod-disruption-conditions
 */
async function mark(registry: Registry, write: Write, entry: Entry, pod: Pod): Promise<Entry | undefined> {
  const condition = {
    type: 'DisruptionTarget',
    status: 'True',
    lastProbeTime: null,
    reason: 'EvictionByEvictionAPI',
    message: 'Eviction API: evicting',
  };
  const conditions = setCondition(pod.status?.conditions, condition, registry.clock.now());
  // Shares unchanged parts with the frozen original, and is never mutated.
  const changed = { ...pod, status: { ...pod.status, conditions } } as unknown as Mutable<KubeObject>;
  const stored = await registry.overwrite(write, entry, changed);
  return 'conflict' in stored ? undefined : (stored as Entry);
}

function optionsOf(given: DeleteOptions | undefined, write: Write): DeleteParameters {
  const dryRun = given?.dryRun?.length ? given.dryRun : write.dryRun ? ['All'] : undefined;
  if (given?.dryRun?.length && write.dryRun && given.dryRun.join() !== 'All') {
    const message = `Non-matching dry-run options in request and content: [All] and [${given.dryRun.join(' ')}]`;
    throw new ApiError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 });
  }
  return { ...given, dryRun };
}

const isEnded = (pod: Pod): boolean =>
  pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed' || pod.metadata.deletionTimestamp !== undefined;

const isReady = (pod: Pod): boolean => isConditionTrue(pod.status?.conditions, 'Ready');

/**
 * Charges the eviction to the pod's PodDisruptionBudget. Returns true if the pod is not ready and was not charged, so
 * the delete must be conditional on the observed state.
 */
async function takeFromBudget(registry: Registry, resources: Resources, write: Write, pod: Pod): Promise<boolean> {
  const storage = resources.find('policy', 'v1', 'poddisruptionbudgets');
  if (!storage) return false;
  const namespace = pod.metadata.namespace ?? '';
  for (let race = 0; race < MAX_RACES; race++) {
    const { items } = await registry.reader.list(storage, namespace, '', {});
    const budgets = items.filter(({ object }) => covers(object as PodDisruptionBudget, pod));
    if (budgets.length > 1) {
      const message =
        'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.';
      throw new ApiError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 });
    }
    const [found] = budgets;
    if (!found) return false;
    const budget = found.object as PodDisruptionBudget;
    const { currentHealthy = 0, desiredHealthy = 0 } = budget.status ?? {};
    const always = budget.spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow';
    if (!isReady(pod) && (always || (currentHealthy >= desiredHealthy && desiredHealthy > 0))) return true;
    const changed = decremented(budget, pod.metadata.name, registry.clock.now(), storage.schema.minor);
    if (write.dryRun) return false;
    const target = { resource: storage, namespace, name: budget.metadata.name, subresource: 'status' };
    // Safe cast: an unconverted list holds cache entries.
    const stored = await registry.overwrite({ ...write, target, storage }, found as Entry, changed);
    if (!('conflict' in stored)) return false;
  }
  throw errors.timeout(`couldn't update PodDisruptionBudget due to conflicts`, 10);
}

/** An empty selector matches every pod in the namespace, and a missing one matches none. */
const covers = (budget: PodDisruptionBudget, pod: Pod): boolean =>
  labelSelector(budget.spec?.selector).matches(pod.metadata.labels);

const VIOLATES = "Cannot evict pod as it would violate the pod's disruption budget.";

function tooMany(message: string, retryAfterSeconds: number): ApiError {
  const { status } = errors.tooManyRequests(VIOLATES, retryAfterSeconds);
  const details = retryAfterSeconds > 0 ? status.details : {};
  return new ApiError({ ...status, details: { ...details, causes: [{ reason: 'DisruptionBudget', message }] } });
}

function decremented(
  budget: PodDisruptionBudget,
  podName: string,
  now: number,
  minor = baselineMinor,
): Mutable<KubeObject> {
  const { name, generation = 0 } = budget.metadata;
  const { observedGeneration = 0, disruptionsAllowed = 0 } = budget.status ?? {};
  const disrupted = budget.status?.disruptedPods ?? {};
  const gr = { group: 'policy', resource: 'poddisruptionbudget' };
  if (observedGeneration < generation) {
    throw tooMany(`The disruption budget ${name} is still being processed by the server.`, 10);
  }
  const refusal = (why: string, cause = why): ApiError => {
    const { status } = errors.forbidden(gr, name, why);
    const message = `The disruption budget ${name} does not allow evicting pods currently: ${cause}`;
    const causes = minor >= 37 && { causes: [{ reason: 'DisruptionBudget', message }] };
    return new ApiError({ ...status, details: { ...status.details, ...causes } });
  };
  if (disruptionsAllowed < 0) throw refusal('pdb disruptions allowed is negative');
  if (Object.keys(disrupted).length > MAX_DISRUPTED) {
    const why = 'DisruptedPods map too big - too many evictions not confirmed by PDB controller';
    throw refusal(why, 'too many pending evictions not confirmed by PDB controller');
  }
  if (disruptionsAllowed === 0) throw tooMany(`The disruption budget ${name} ${whyNone(budget)}`, 0);
  const changed = {
    ...budget,
    status: {
      ...budget.status,
      disruptionsAllowed: disruptionsAllowed - 1,
      disruptedPods: { ...disrupted, [podName]: formatTime(now) },
    },
  };
  // Shares unchanged parts with the frozen original, and is never mutated.
  return changed as unknown as Mutable<KubeObject>;
}

/** If the budget's controller has failed, its numbers are meaningless. */
function whyNone({ status }: PodDisruptionBudget): string {
  const { desiredHealthy = 0, currentHealthy = 0, conditions = [] } = status ?? {};
  const no = 'does not allow evicting pods currently';
  const disallowed = conditions.find(({ type, status }) => type === 'DisruptionAllowed' && status === 'False');
  if (disallowed?.message && disallowed.reason === 'SyncFailed')
    return `${no} because it failed sync: ${disallowed.message}`;
  if (currentHealthy <= desiredHealthy) {
    return `needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`;
  }
  return disallowed?.message ? `${no} (${disallowed.reason}): ${disallowed.message}` : no;
}
