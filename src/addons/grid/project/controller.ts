import { isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { runController } from '../../../kube/client/controller.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Batch, type BatchStatus, batches, isFinished, STALLED } from '../api/batch.ts';
import type { Project } from './project.ts';
import { review } from './review.ts';
import { statusOf, withConditions } from './status.ts';

const INTERVAL_MS = 1000;

/**
 * Reconciles the files with the Batch objects, expires tasks and publishes progress. Resolves once the stored batches
 * are open, because a client discards a task that the server reports as unknown.
 */
export async function startBatchController(
  { client, informers, clock, log }: AddonContext,
  project: Project,
  listenerProblem: () => string | undefined,
): Promise<Running> {
  const api = client.resource(batches);
  const informer = informers.informer(batches);
  await informer.hasSynced;
  const stored = await project.storedBatches();
  /** Why a batch's files cannot be opened, by UID. They are kept until it is deleted. */
  const damaged = new Map<string, { readonly key: string; readonly message: string }>();
  for (const batch of informer.store.list()) {
    const { uid } = batch.metadata;
    const { phase, validated } = batch.status ?? {};
    try {
      if (stored.delete(uid)) await project.openBatch(batch);
      else if (validated !== undefined || phase === 'Failed') throw new Error('they are not on this server');
    } catch (error) {
      const message = `cannot open the files of the batch: ${messageOf(error)}. Restore a backup, or submit it again`;
      damaged.set(uid, { key: keyOf(batch), message });
      log.error({ batch: keyOf(batch) }, message);
    }
  }
  // The store may be new or older than the files, so a missing Batch is no request to delete its results.
  for (const uid of stored) {
    const message = 'kept the files of a grid batch that is not in the cluster store; remove them if it was deleted';
    log.warn({ files: project.filesOf(uid) }, message);
  }

  async function observe(batch: Batch): Promise<BatchStatus> {
    const { metadata, spec } = batch;
    const plain = (status: BatchStatus) => withConditions(status, batch, clock.now());
    const damage = damaged.get(metadata.uid);
    if (damage) return plain({ phase: 'Failed', message: damage.message });
    const run = project.runs.get(metadata.uid);
    if (!run && spec.cancelled) return plain({ phase: 'Cancelled' });
    if (!run)
      return plain({ phase: 'Uploading', message: 'the batch has no files yet; "skiff grid submit" uploads them' });
    run.cancelled ||= spec.cancelled;
    const stall = await review(project, run, listenerProblem());
    if (stall && !isConditionTrue(batch.status?.conditions, STALLED)) log.warn({ batch: run.key }, stall.message);
    const current = statusOf(run);
    // Progress that is not on disk must not be published.
    const status = await run.flush().then(
      () => current,
      (error: unknown): BatchStatus => ({
        phase: 'Running',
        ...batch.status,
        message: `the server cannot write to its disk: ${messageOf(error)}`,
      }),
    );
    if (!isFinished(status.phase) || run.writeError) queue.addAfter(run.key, INTERVAL_MS);
    return withConditions(status, batch, clock.now(), { stall, restoredAt: run.restoredAt });
  }

  async function reconcile(key: string): Promise<void> {
    const { namespace, name } = splitKey(key);
    // An upload can open a batch before the informer has seen it, so files are deleted only after a live read.
    const known = [...project.runs, ...damaged].filter(([, owner]) => owner.key === key).map(([uid]) => uid);
    const batch = await api.get(namespace, name).catch(unlessNotFound);
    for (const uid of known.filter((one) => one !== batch?.metadata.uid)) {
      await project.deleteBatch(uid);
      damaged.delete(uid);
    }
    if (!batch) return;
    const status = await observe(batch);
    if (!deepEqual(status, batch.status)) await api.updateStatus({ ...batch, status });
  }

  const queue = new WorkQueue({ name: 'grid-batches', clock });
  const enqueue = (batch: Batch) => queue.add(keyOf(batch));
  const removeHandler = informer.addHandler({
    onAdd: enqueue,
    // Ignore status updates: reacting to its own would publish progress without any rate limit.
    onUpdate({ metadata: before }, batch) {
      if (before.generation !== batch.metadata.generation || before.uid !== batch.metadata.uid) enqueue(batch);
    },
    onDelete: enqueue,
  });
  project.onOpened = (run) => queue.add(run.key);
  const objectOf = (key: string) => ({ type: batches, key });
  const controller = runController({ name: 'grid-batches', queue, workers: 2, log, reconcile, objectOf });
  return {
    stop() {
      removeHandler();
      return controller.stop();
    },
  };
}
