import { customresourcedefinitions } from '../../../kube/api/apiextensions/v1.gen.ts';
import type { FederationPolicy } from '../../../kube/api/contracts/federation-rights.ts';
import { namespaces } from '../../../kube/api/core/v1.gen.ts';
import { isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { ExponentialLimiter } from '../../../kube/client/rate-limiter.ts';
import { createEventRecorder } from '../../../kube/client/recorder.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import { ComponentManager, type Running } from '../../../kube/component-base/component.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { clusterId } from '../api/cluster-id.ts';
import { kindKey, parseTemplateKey } from '../api/names.ts';
import { serviceimports } from '../api/services.ts';
import type { HubContext } from '../members/member.ts';
import type { NamespaceMetadata } from '../members/namespace-labels.ts';
import { ServicesController } from '../services/controller.ts';
import { claimOf, isLocalKind, selectorsByKind } from '../templates/select.ts';
import { Deletions } from './deletions.ts';
import { Fleet } from './fleet.ts';
import { install } from './install.ts';
import { namespaceMetadata } from './namespace-metadata.ts';
import { Placements } from './placements.ts';
import { Planner } from './planner.ts';
import { Policies, selectorProblem } from './policies.ts';
import { Quotas } from './quotas.ts';
import { TemplateStatus } from './template-status.ts';
import { Templates } from './templates.ts';

/** A queue key that stands for the set of selected kinds. */
const KINDS = 'kinds';

export function startHub(context: HubContext): Promise<Running> {
  return ComponentManager.run(async (manager) => {
    await start(context, manager);
    return manager;
  });
}

async function start(context: HubContext, manager: ComponentManager): Promise<void> {
  const { client, informers, clock, log } = context;
  const hubId = await clusterId(client);
  const queue = new WorkQueue({ name: 'federation', clock, rateLimiter: new ExponentialLimiter(20, 10_000) });
  /**
   * Keys whose plans predate a change of clusters or policies. No copy is deleted while there are any: a member that has
   * just returned would lose the copies that it is about to get back.
   */
  const outdated = new Map([[KINDS, 0]]);
  let changes = 0;
  const replan = (keys: Iterable<string>) => {
    for (const key of keys) {
      outdated.set(key, ++changes);
      queue.add(key);
    }
  };
  const replanNamespace = (namespace: string | undefined) =>
    replan(templates.keys().filter((key) => !namespace || parseTemplateKey(key).namespace === namespace));

  /** By version of the hub's namespace, and member. Replaced when policies or members change. */
  let namespaceCache = new WeakMap<KubeObject, Map<string, Promise<NamespaceMetadata>>>();

  const services: ServicesController = manager.add(
    'services',
    new ServicesController({
      clock,
      log,
      hubId,
      clusters: () => fleet.clusters,
      async importRules(namespace, name, labels) {
        const metadata = { namespace, name, labels, uid: '', resourceVersion: '', creationTimestamp: '' };
        const object = { apiVersion: '', kind: serviceimports.kind, metadata };
        return (await claimOf(policies.propagation(namespace), kindKey(serviceimports), object))?.rules;
      },
      useKinds: (kinds) => templates.use(kinds),
    }),
  );
  const fleet: Fleet = new Fleet(context, hubId, {
    attach: (member) => services.attach(member),
    wanted(key, cluster) {
      const wanted = services.wanted(key, cluster) ?? planner.wanted(key, cluster);
      return wanted !== 'unknown' && 'action' in wanted && outdated.size > 0 ? 'unknown' : wanted;
    },
    namespaceMetadata(name, member) {
      const namespace = hubNamespaces.store.get('', name);
      const cluster = fleet.clusters.find((one) => one.name === member);
      if (!namespace || !cluster) return undefined;
      const byMember = namespaceCache.get(namespace) ?? new Map<string, Promise<NamespaceMetadata>>();
      namespaceCache.set(namespace, byMember);
      return getOrCreate(byMember, member, () => namespaceMetadata(namespace, policies.override(''), cluster));
    },
    plannedKeys: (cluster) => [...planner.keys(), ...services.keys(cluster)],
    // The longer a member's queue, the more of its reports are batched into one status update.
    onProgress: (key, { applier }) =>
      services.onProgress(key) || queue.addAfter(key, Math.min(50 + 10 * applier.queue.length, 10_000)),
    onClustersChanged() {
      namespaceCache = new WeakMap();
      replan(storedKeys());
      services.resync();
    },
  });
  const templates: Templates = new Templates(context, {
    onChange: (key) => queue.add(key),
    onKindReady(type, keys) {
      replan(keys);
      fleet.watch(type);
    },
  });
  manager.add('templates', templates);
  await templates.start();
  await install(context, templates.catalog);

  const placements = new Placements(context);
  const recorder = manager.add('recorder', createEventRecorder({ client, component: 'skiff-federation', clock, log }));
  const deletions = new Deletions({ client, recorder }, (key) => queue.add(key));
  const storedKeys = () => [...[...placements.entries()].map(([key]) => key), ...deletions.keys()];
  const policies = new Policies(context);
  const quotas = new Quotas(context, placements);
  const status = new TemplateStatus(context);
  const requeue = (key: string, delayMs = 0) =>
    delayMs === 0 && outdated.size > 0 ? replan([key]) : queue.addAfter(key, delayMs);
  const planner: Planner = new Planner({
    ...context,
    hubId,
    fleet,
    templates,
    policies,
    quotas,
    placements,
    deletions,
    status,
    recorder,
    requeue,
  });
  manager.defer('placements', await placements.start((key) => queue.add(key)));
  manager.defer('quotas', await quotas.watch(replanNamespace));
  await deletions.start();
  planner.restore();
  replan([KINDS, ...storedKeys()]);

  function reportSelectors(policy: FederationPolicy, isRelevant: (kind: string) => boolean = () => true): void {
    for (const [kind, selectors] of selectorsByKind(policy))
      for (const selector of isRelevant(kind) ? selectors : []) {
        const problem = selectorProblem(policy, selector, kind, templates.typeOf(kind));
        if (problem) recorder.event(policy, 'Warning', 'InvalidSelector', problem);
      }
  }
  const stopWatching = await policies.watch((policy, deleted) => {
    namespaceCache = new WeakMap();
    replan([KINDS]);
    replanNamespace(policy.metadata.namespace);
    services.resync();
    if (!deleted) reportSelectors(policy);
  });
  for (const stop of stopWatching) manager.defer('policies', stop);
  let served = new Set(templates.catalog.list().map(kindKey));
  templates.catalog.onChange(() => {
    queue.add(KINDS);
    const before = served;
    served = new Set(templates.catalog.list().map(kindKey));
    for (const policy of [...policies.propagation(undefined), ...policies.override(undefined)])
      reportSelectors(policy, (kind) => served.has(kind) && !before.has(kind));
  });
  // The catalog does not report the deletion of a CRD that served no version.
  const onDelete = () => replan(storedKeys().filter((key) => !templates.typeOf(key)));
  manager.defer('definitions', informers.informer(customresourcedefinitions).addHandler({ onDelete }));
  const hubNamespaces = informers.informer(namespaces);
  const onUpdate = (before: KubeObject, { metadata }: KubeObject) => {
    if (!deepEqual(before.metadata.labels, metadata.labels)) replanNamespace(metadata.name);
  };
  manager.defer('namespaces', hubNamespaces.addHandler({ onUpdate }));
  await Promise.all([hubNamespaces.hasSynced, status.hasSynced, manager.add('fleet', fleet).start()]);

  async function reconcile(key: string): Promise<void> {
    const seen = outdated.get(key);
    try {
      if (key !== KINDS) return await planner.reconcile(key);
      const selected = [...new Set(policies.propagation(undefined).flatMap((one) => [...selectorsByKind(one).keys()]))];
      // Jobs can be made from a CronJob by hand.
      if (selected.includes('batch/CronJob')) selected.push('batch/Job');
      await templates.use(selected.filter((kind) => !isLocalKind(kind) && templates.typeOf(kind)));
    } finally {
      if (seen === outdated.get(key)) stopAwaiting(key);
    }
  }
  function stopAwaiting(key: string): void {
    if (outdated.delete(key) && outdated.size === 0) for (const member of fleet.members.values()) member.resync();
  }
  function objectOf(key: string) {
    const type = templates.typeOf(key);
    return type && { type, key: keyOf({ metadata: parseTemplateKey(key) }) };
  }
  function isUnfinished(key: string): boolean {
    const placement = placements.get(key);
    if (!placement) return deletions.has(key);
    const isDone = (type: string) => isConditionTrue(placement.status?.conditions, type);
    return placement.metadata.deletionTimestamp !== undefined || !isDone('Scheduled') || !isDone('Applied');
  }
  manager.add(
    'planner',
    runResyncedController({
      name: queue.name,
      queue,
      workers: 16,
      grouped: true,
      clock,
      log,
      reconcile,
      objectOf,
      // Like a template whose planning fails, it keeps its stored Placement, and the dependencies in that.
      onSkipped: stopAwaiting,
      isUnfinished,
    }),
  );
}
