import { type Ingress, ingressclasses, ingresses } from '../../../api/networking/v1.gen.ts';
import { ObjectGuard } from '../../../client/object-guard.ts';
import { readSettings } from '../model/settings.ts';
import type { RouteSource, SourceContext } from '../model/source.ts';
import { ownershipTest } from './class.ts';
import { recordedOwners, recordOwners } from './host-owners.ts';
import { mergeIngresses } from './merge.ts';
import { StatusWriter } from './status-writer.ts';
import { TranslationCache } from './translation-cache.ts';

const compare = (a = '', b = '') => Number(a > b) - Number(a < b);
const oldestFirst = ({ metadata: a }: Ingress, { metadata: b }: Ingress) =>
  compare(a.creationTimestamp, b.creationTimestamp) || compare(a.namespace, b.namespace) || compare(a.name, b.name);

export async function startIngressSource(context: SourceContext): Promise<RouteSource> {
  const { informers, changed } = context;
  const [ingressInformer, classInformer] = [informers.informer(ingresses), informers.informer(ingressclasses)];
  await Promise.all([ingressInformer.hasSynced, classInformer.hasSynced]);
  const cache = new TranslationCache(new ObjectGuard('ingress', changed));
  let writer: StatusWriter | undefined;
  const removers = [
    classInformer.addHandler({ onAdd: changed, onUpdate: changed, onDelete: changed }),
    ingressInformer.addHandler({
      onAdd: changed,
      onDelete: changed,
      // Only the leader cares about a change of status.
      onUpdate: (before, ingress) => (writer || !TranslationCache.isSame(before, ingress)) && changed(),
    }),
  ];
  return {
    *translate(references, later) {
      const settings = readSettings(references);
      const own = ingressInformer.store.list().filter(ownershipTest(classInformer.store.list())).sort(oldestFirst);
      const translated = yield* cache.translate(own, references, settings);
      const recorded = recordedOwners(references);
      const merged = mergeIngresses(translated, references, settings, recorded, later);
      return {
        listeners: merged.listeners,
        async writeStatus(nodes) {
          writer ??= new StatusWriter(context);
          const status = writer;
          await recordOwners(context.client, recorded, merged.owners).finally(() =>
            status.write(translated, merged, nodes),
          );
        },
      };
    },
    async stop() {
      for (const remove of removers) remove();
      await writer?.stop();
    },
  };
}
