import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isConflict, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { labelSelector, printedSelector } from '../../../kube/api/machinery/labels.ts';
import {
  type PodDisruptionBudget,
  type PodDisruptionBudgetStatus,
  poddisruptionbudgets,
} from '../../../kube/api/policy/v1.gen.ts';
import { indexBySelector } from '../../../kube/client/selector-index.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { ResourceCatalog } from '../../../kube/component-base/resource-catalog.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { podsSelected } from '../shared/pods-by-label.ts';
import { startReconciler } from '../shared/start.ts';
import { statusSyncInterval } from '../shared/sync-intervals.ts';
import { isUnfinished } from '../shared/unfinished.ts';
import { budgetStatus, disruptedPods, expectedCounts, failedStatus, needsScale, sameStatus } from './budget.ts';
import { NoScaleError, ScaleFinder, ScaleSources } from './scale.ts';
import { startStaleDisruptionCleaner } from './stale-conditions.ts';

/**
 * Maintains the status of PodDisruptionBudgets, and resets stale DisruptionTarget conditions.
 * https://kubernetes.io/docs/concepts/workloads/pods/disruptions/
 */
export function startDisruptionController(context: ControllerContext): ControllerHandle {
  const { client, clock } = context;
  const recorder = context.recorder.as('controllermanager');
  const budgets = context.informers.informer(poddisruptionbudgets);
  const mayCover = indexBySelector(budgets, ({ spec: { selector } }) => selector && (selector.matchLabels ?? {}));
  const allPods = context.informers.informer(pods);
  const catalog = new ResourceCatalog(context);
  const scales = new ScaleFinder(context, catalog);
  /** By the key of a budget that depends on its workloads' size. */
  const sourcesOf = new Map<string, ScaleSources>();

  function observe(queue: WorkQueue): (() => void)[] {
    const wake = (budget: PodDisruptionBudget) => queue.add(keyOf(budget));
    const wakeFor = (pod: Pod) => {
      const covering = mayCover(pod).filter(({ spec }) => labelSelector(spec.selector).matches(pod.metadata.labels));
      for (const budget of covering) wake(budget);
      const [first, second] = covering;
      if (!first || !second) return;
      const { namespace = '', name } = pod.metadata;
      const names = covering.map(({ metadata }) => quote(metadata.name)).sort();
      const rest =
        (context.features ?? defaultFeatures).minor >= 38
          ? ` [${names.join(' ')}]. Overlapping PDBs are unsupported for eviction.`
          : `.  Chose ${quote(first.metadata.name)} arbitrarily.`;
      const message = `Pod ${quote(namespace)}/${quote(name)} matches multiple PodDisruptionBudgets${rest}`;
      recorder.event(pod, 'Warning', 'MultiplePodDisruptionBudgets', message);
    };
    return [
      budgets.addHandler({ onAdd: wake, onUpdate: (_, budget) => wake(budget), onDelete: wake }),
      ...scales.observe(({ metadata: { namespace, uid } }) => {
        for (const budget of budgets.store.list(namespace))
          if (sourcesOf.get(keyOf(budget))?.owners.has(uid)) wake(budget);
      }),
      allPods.addHandler({
        onAdd: wakeFor,
        onUpdate: (before, pod) => {
          if (!deepEqual(before.metadata.labels, pod.metadata.labels)) wakeFor(before);
          wakeFor(pod);
        },
        onDelete: wakeFor,
      }),
    ];
  }

  async function reconcile(key: string, queue: WorkQueue): Promise<void> {
    const { namespace, name } = splitKey(key);
    const budget = budgets.store.get(namespace, name);
    sourcesOf.delete(key);
    if (!budget) return;
    try {
      const covered = podsSelected(allPods, namespace, budget.spec.selector);
      queue.pause(key, statusSyncInterval(covered.length));
      const wait = await sync(budget, covered);
      if (wait !== undefined) queue.addAfter(key, wait + 1);
    } catch (error) {
      if (isConflict(error)) throw error;
      // Fail safe: allow no evictions.
      await write(budget, failedStatus(budget, messageOf(error), clock.now()));
      // No event follows a failed request, and the budget would block every drain.
      if (!(error instanceof NoScaleError)) throw error;
    }
  }

  /** Returns the requeue delay in milliseconds, if any. */
  async function sync(budget: PodDisruptionBudget, covered: readonly Pod[]): Promise<number | undefined> {
    if (covered.length === 0) recorder.event(budget, 'Normal', 'NoPods', 'No matching pods found');
    const now = clock.now();
    const expected = expectedCounts(budget, covered.length, needsScale(budget) ? await scaleOf(budget, covered) : 0);
    const disrupted = disruptedPods(budget, covered, now);
    for (const pod of disrupted.notDeleted) {
      // Kubernetes' message has the namespace twice.
      const { namespace } = budget.metadata;
      const message = `Pod was expected by PDB ${namespace}/${namespace} to be deleted but it wasn't`;
      recorder.event(pod, 'Warning', 'NotDeleted', message);
    }
    await write(budget, budgetStatus(budget, covered, expected, disrupted, now));
    return disrupted.recheckAfter;
  }

  async function scaleOf(budget: PodDisruptionBudget, covered: readonly Pod[]): Promise<number> {
    const sources = new ScaleSources();
    sourcesOf.set(keyOf(budget), sources);
    try {
      const { total, unmanaged } = await scales.scalesOf(covered, sources);
      if (unmanaged.length > 0) {
        recorder.event(
          budget,
          'Warning',
          'UnmanagedPods',
          `Pods selected by this PodDisruptionBudget (selector: ${printedSelector(budget.spec.selector)}) were found to be ` +
            'unmanaged. As a result, the status of the PDB cannot be calculated correctly, which may result in undefined ' +
            'behavior. To account for these pods please set ".spec.minAvailable" field of the PDB to an integer value.',
        );
      }
      return total;
    } catch (error) {
      const message = `Failed to calculate the number of expected pods: ${messageOf(error)}`;
      recorder.event(budget, 'Warning', 'CalculateExpectedPodCountFailed', message);
      throw error;
    }
  }

  async function write(budget: PodDisruptionBudget, status: PodDisruptionBudgetStatus): Promise<void> {
    if (sameStatus(budget.status, status)) return;
    await client
      .resource(poddisruptionbudgets)
      .updateStatus({ ...budget, status })
      .catch(unlessNotFound);
  }

  const handle = startReconciler(context, {
    name: 'disruption',
    workers: 1,
    waitFor: [budgets, allPods, catalog, ...scales.waitFor],
    isUnfinished(key) {
      const { namespace, name } = splitKey(key);
      return sourcesOf.get(key)?.hasUnwatched || isUnfinished(budgets.store.get(namespace, name));
    },
    observe,
    reconcile,
  });
  const cleaner = startStaleDisruptionCleaner(context);
  return {
    async stop() {
      catalog.stop();
      await Promise.all([handle.stop(), cleaner.stop()]);
    },
  };
}
