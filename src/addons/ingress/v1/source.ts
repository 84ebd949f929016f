import { type Ingress, ingressclasses, ingresses, networkpolicies } from '../../../kube/api/networking/v1.gen.ts';
import { ObjectGuard } from '../../../kube/client/object-guard.ts';
import { readSettings } from '../model/settings.ts';
import type { RouteSource, SourceContext } from '../model/source.ts';
import { bindingLookups, currentBindings, recordedBindings } from './bindings.ts';
import { dialectOf, ownClassLookup } from './classes/class.ts';
import { ServedClasses } from './classes/served-class.ts';
import { ownersToRecord, recordedOwners, recordOwners } from './host-owners.ts';
import { isolatedNamespaces } from './isolated-namespaces.ts';
import { oldestFirst } from './merge.ts';
import { MergeCache } from './merge-cache.ts';
import { StatusWriter } from './status-writer.ts';
import { TraefikWatch } from './traefik/watch.ts';
import { TranslationCache } from './translation-cache.ts';
import { lacksController } from './unserved.ts';
import { guardUnserved } from './unserved-guards.ts';
import { currentUpgrades, recordedUpgrades, refusedUntil } from './upgrade-record.ts';

/** During an upgrade, a node may lack the permission. Until it has the policies, every namespace counts as isolated. */
const POLICY_WAIT_MS = 5000;

export async function startIngressSource(context: SourceContext): Promise<RouteSource> {
  const { informers, changed, clusterDomain } = context;
  const [ingressInformer, classInformer] = [informers.informer(ingresses), informers.informer(ingressclasses)];
  await Promise.all([ingressInformer.hasSynced, classInformer.hasSynced]);
  const policyInformer = informers.informer(networkpolicies);
  await new Promise<void>((resolve) => {
    const timer = context.clock.after(POLICY_WAIT_MS, resolve);
    const done = () => {
      timer.stop();
      resolve();
      changed();
    };
    policyInformer.hasSynced.then(done, done);
  });
  let isolated: ReadonlySet<string> | undefined;
  const isIsolated = (namespace: string) => {
    if (!policyInformer.synced) return true;
    isolated ??= isolatedNamespaces(policyInformer.store.list());
    return isolated.has(namespace);
  };
  // The set exists only if a translation has asked since the last change.
  const onPolicy = () => {
    if (isolated) changed();
    isolated = undefined;
  };
  const traefik = new TraefikWatch(context);
  const hasTraefikClass = () => classInformer.store.list().some((one) => dialectOf(one) === 'traefik');
  if (hasTraefikClass()) await traefik.start();
  const servedClasses = new ServedClasses();
  const cache = new TranslationCache(new ObjectGuard('ingress', changed));
  const merges = new MergeCache();
  let writer: StatusWriter | undefined;
  const changesController = (before: Ingress, ingress: Ingress) => {
    const classes = classInformer.store.list();
    return !ownClassLookup(classes)(ingress) && lacksController(before, classes) !== lacksController(ingress, classes);
  };
  const removers = [
    policyInformer.addHandler({ onAdd: onPolicy, onUpdate: onPolicy, onDelete: onPolicy }),
    classInformer.addHandler({ onAdd: changed, onUpdate: changed, onDelete: changed }),
    ingressInformer.addHandler({
      onAdd: changed,
      onDelete: changed,
      // Only the leader cares about other changes of status.
      onUpdate: (before, ingress) =>
        (writer || !TranslationCache.isSame(before, ingress) || changesController(before, ingress)) && changed(),
    }),
  ];
  return {
    *translate(references, later) {
      const settings = readSettings(references);
      if (hasTraefikClass()) traefik.start().catch(() => {});
      // A new class waits for Traefik's objects, since a default TLSOption may restrict its Ingresses.
      const classOf = ownClassLookup(
        classInformer.store.list().filter((one) => traefik.isLoaded || dialectOf(one) !== 'traefik'),
      );
      const own = ingressInformer.store.list().filter(classOf).sort(oldestFirst);
      const { objects } = traefik;
      const upgrades = recordedUpgrades(references);
      // A node that cannot read the record yet must not take the cluster for a new one.
      const until = refusedUntil(upgrades, Number.POSITIVE_INFINITY);
      const lookups = { ...bindingLookups(references, own, clusterDomain), refusedUntil: () => until };
      const alone = yield* cache.translate(own, { ...references, ...lookups, isIsolated }, settings, (one) =>
        servedClasses.get(classOf(one), objects),
      );
      const classes = classInformer.store.list();
      const unserved = ingressInformer.store.list().filter((one) => !classOf(one) && lacksController(one, classes));
      const translated = guardUnserved(alone, unserved.sort(oldestFirst));
      const recorded = recordedOwners(references);
      const merged = merges.merge(translated, references, settings, later, ({ namespace, name }) =>
        Number(ingressInformer.store.get(namespace, name)?.metadata.resourceVersion ?? 0),
      );
      const bindings = currentBindings(references, own, merged.bindings, { clusterDomain, now: context.clock.now() });
      const upgradesNow = currentUpgrades(references, own, context.clock.now());
      const bound = recordedBindings(references);
      return {
        listeners: merged.listeners,
        async writeStatus(nodes) {
          writer ??= new StatusWriter(context);
          const status = writer;
          const { client } = context;
          // Owners come last: they mark a cluster without the other records as an upgraded one.
          await recordOwners(client, upgrades, upgradesNow, 'upgrades')
            .then(() => recordOwners(client, bound, bindings, 'bindings'))
            .then(() => recordOwners(client, recorded, ownersToRecord(recorded, merged.owners)))
            .catch(async (error: unknown) => {
              await status.write(translated, merged, nodes);
              throw error;
            });
          // The first record starts another translation. This one has held back even a new cluster's Ingresses.
          if (upgradesNow.size === upgrades.size) await status.write(translated, merged, nodes);
        },
      };
    },
    async stop() {
      for (const remove of removers) remove();
      traefik.stop();
      await writer?.stop();
    },
  };
}
