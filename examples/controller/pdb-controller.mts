// Keeps a PodDisruptionBudget for each Deployment with the annotation example.com/max-unavailable.
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import {
  controllerOf,
  createClient,
  createEventRecorder,
  createLogger,
  deployments,
  InformerFactory,
  type KubeObject,
  keyOf,
  loadConfig,
  newControllerRef,
  poddisruptionbudgets,
  type RunningController,
  realClock,
  runController,
  runWhileLeading,
  splitKey,
  WorkQueue,
} from 'skiff/client';

const NAME = 'pdb-controller';
const ANNOTATION = 'example.com/max-unavailable';

const config = loadConfig();
const client = createClient(config, { userAgent: NAME });
const clock = realClock;
const log = createLogger({ name: NAME });
const recorder = createEventRecorder({ client, component: NAME, clock, log });

const informers = new InformerFactory(client, {
  clock,
  log,
  onSyncError: (err, resource) => log.warn({ err, resource }, 'cannot list, retrying'),
});
const deploymentInformer = informers.informer(deployments);
const budgetInformer = informers.informer(poddisruptionbudgets);

async function reconcile(key: string): Promise<void> {
  const { namespace, name } = splitKey(key);
  const deployment = deploymentInformer.store.get(namespace, name);
  // The garbage collector deletes the budget with its owner.
  if (!deployment || deployment.metadata.deletionTimestamp) return;

  const value = deployment.metadata.annotations?.[ANNOTATION];
  const budget = budgetInformer.store.get(namespace, name);
  const budgets = client.resource(poddisruptionbudgets);
  if (budget && controllerOf(budget)?.uid !== deployment.metadata.uid) {
    if (value) recorder.event(deployment, 'Warning', 'BudgetExists', `PodDisruptionBudget ${name} has another owner`);
  } else if (value === undefined) {
    if (budget) await budgets.delete(namespace, name, { preconditions: { uid: budget.metadata.uid } });
  } else if (!/^\d{1,6}$/.test(value)) {
    recorder.event(deployment, 'Warning', 'InvalidAnnotation', `${ANNOTATION} must be a number of pods`);
  } else if (budget?.spec.maxUnavailable !== Number(value)) {
    const metadata = { name, ownerReferences: [newControllerRef(deployment)] };
    const spec = { maxUnavailable: Number(value), selector: deployment.spec.selector };
    if (budget) await budgets.update({ ...budget, spec });
    else await budgets.create(namespace, { metadata, spec });
    recorder.event(deployment, 'Normal', 'BudgetUpdated', `maxUnavailable is ${value}`);
  }
}

/** Runs for each term as leader. A budget has the name of its Deployment, so both map to the same key. */
function start(): RunningController {
  const queue = new WorkQueue({ name: NAME, clock });
  const enqueue = (object: KubeObject) => queue.add(keyOf(object));
  const removeHandlers = [deploymentInformer, budgetInformer].map((informer) =>
    informer.addHandler({ onAdd: enqueue, onUpdate: enqueue, onDelete: enqueue }),
  );
  const controller = runController({ name: NAME, queue, workers: 2, reconcile, log });
  return {
    async stop() {
      for (const remove of removeHandlers) remove();
      await controller.stop();
    },
  };
}

informers.start();
await informers.waitForSync();
const identity = `${hostname()}_${randomUUID()}`;
const election = runWhileLeading({ client, namespace: config.namespace, name: NAME, identity, clock, log }, start);

await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
await election.stop();
informers.stop();
await recorder.stop();
await client.close();
