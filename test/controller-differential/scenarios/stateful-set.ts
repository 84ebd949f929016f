import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import { labels, merged } from '../templates.ts';
import { OLD_HASH, oldRevision, oldTemplate } from './history.ts';
import { create, patch, type Script } from './script.ts';
import { companions, podMoves, podTemplate, selectorOf, Workload } from './workload.ts';

const retention = (script: Script): JsonObject => ({
  persistentVolumeClaimRetentionPolicy: {
    whenDeleted: script.pick('Retain', 'Delete'),
    whenScaled: script.pick('Retain', 'Delete'),
  },
});

const updateStrategy = (script: Script): JsonObject => ({
  updateStrategy: script.chance.oneIn(4)
    ? { type: 'OnDelete', rollingUpdate: null }
    : { type: 'RollingUpdate', rollingUpdate: script.pick(null, { partition: 0 }, { partition: 1 }, { partition: 2 }) },
});

export async function statefulSet(script: Script): Promise<void> {
  const isInherited = script.chance.oneIn(5);
  const template = isInherited ? oldTemplate() : await podTemplate(script);
  const claim = await script.templates.claim({
    metadata: { name: 'data', ownerReferences: null, deletionTimestamp: null, resourceVersion: null },
  });
  const spec = {
    replicas: script.pick(1, 2, 2, 3),
    selector: selectorOf(script),
    template,
    podManagementPolicy: script.pick('OrderedReady', 'Parallel'),
    ...script.sometimes(2, { serviceName: 'web' }),
    ...(!isInherited && script.sometimes(2, { volumeClaimTemplates: [claim], ...retention(script) })),
    ...script.sometimes(3, updateStrategy(script)),
    ...script.sometimes(2, { revisionHistoryLimit: script.pick(0, 1) }),
  };
  const web = new Workload(script, 'StatefulSet', merged({}, spec));
  if (isInherited) {
    // Before 1.28, pods had no label with their index.
    const pod = (name: string) =>
      create('Pod', name, template, {
        labels: {
          ...labels,
          'controller-revision-hash': `web-${OLD_HASH}`,
          'statefulset.kubernetes.io/pod-name': name,
        },
      });
    script.add(oldRevision('controller.kubernetes.io/hash', template), pod('web-0'), pod('web-1'));
    script.tick();
  }
  web.create(...companions(script));
  script.tick(2);
  const moves = [
    ...[web.update, web.update, web.update, web.update, web.scale, web.scale, web.scale],
    ...[web.relabelTemplate, web.annotate, web.delayAvailability, web.obstruct, web.forgetStatus],
    () => web.change(updateStrategy(script)),
    () => web.change(retention(script)),
    () => web.change({ ordinals: { start: script.pick(0, 1, 2) } }),
    () => script.add({ do: 'undo', target: web.target }),
    () => {
      script.add({ do: 'delete', target: script.any('PersistentVolumeClaim') });
      script.add({ do: 'resync', kind: 'StatefulSet' });
    },
    () => script.add(patch(script.pod(), { metadata: { labels: { 'statefulset.kubernetes.io/pod-name': null } } })),
    () => {
      // Before 1.31, a set did not mark itself as the controller of its claims.
      const ownerReferences = [
        { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', uid: '$UID(StatefulSet/web)' },
      ];
      script.add(patch(script.any('PersistentVolumeClaim'), { metadata: { ownerReferences } }));
      script.add({ do: 'nudge', kind: 'StatefulSet' });
    },
    ...podMoves(script),
  ];
  script.fill(moves, script.kubelet, 3);
  web.end();
}
