/** Short ways to the known differences that random moves rarely reach, so that their rules meet the peer too. */

import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import type { KindName } from '../kinds.ts';
import { BROKEN_IMAGE, PROGRESS_DEADLINE_SECONDS, SEQUENCE_LABEL } from '../steps.ts';
import { labels, merged } from '../templates.ts';
import { create, patch, type Script, scoped } from './script.ts';
import { companions, Workload } from './workload.ts';

const withImage = (image: string) => ({ template: { spec: { containers: [{ name: 'main', image }] } } });
const recreate = { strategy: { type: 'Recreate', rollingUpdate: null } };
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

export async function corner(script: Script): Promise<void> {
  function start(kind: KindName, spec: JsonObject): Workload {
    const template = { metadata: { labels }, spec: { automountServiceAccountToken: false } };
    const base = merged({ selector: { matchLabels: labels }, template }, withImage('v1'));
    const web = new Workload(script, kind, merged(base, spec));
    web.create(...companions(script));
    script.tick();
    return web;
  }
  const deployment = (spec: JsonObject) =>
    start('Deployment', { replicas: script.pick(3, 4), progressDeadlineSeconds: PROGRESS_DEADLINE_SECONDS, ...spec });
  const statefulSet = (spec: JsonObject = {}) => {
    const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: claim }];
    return start('StatefulSet', { replicas: 2, podManagementPolicy: 'Parallel', volumeClaimTemplates, ...spec });
  };
  const daemonSet = (updateStrategy: JsonObject) => {
    script.add(...['a', 'b'].map((name) => create('Node', `$NS-${name}`, {}, scoped())));
    return start('DaemonSet', { updateStrategy, template: { spec: { nodeSelector: { [SEQUENCE_LABEL]: '$NS' } } } });
  };
  const rolling = () => ({
    rollingUpdate: script.pick({ maxUnavailable: '100%' }, { maxSurge: '100%', maxUnavailable: 0 }),
  });
  const held = { template: { metadata: { finalizers: ['foregroundDeletion'] } } };
  script.pick(
    () => {
      const web = deployment({ replicas: 4 });
      web.change(withImage(BROKEN_IMAGE));
      script.kubelet();
      web.change({ replicas: 3 });
    },
    () => {
      const web = deployment(recreate);
      web.change(withImage('v2'));
      script.tick(script.pick(0, 2));
      web.change(withImage('v1'));
      web.change({ paused: true });
    },
    () => {
      const web = deployment({ ...recreate, revisionHistoryLimit: 0 });
      web.change({ replicas: 0 });
      script.tick();
      web.change({ paused: true });
      web.change({ ...withImage('v2'), replicas: 2 });
    },
    () => {
      const web = deployment(held);
      script.add({ do: 'delete', target: script.pod(), policy: 'Foreground' });
      script.add({ do: 'delete', target: web.target, policy: 'Foreground' });
      script.resyncBudget();
    },
    () => {
      const web = statefulSet();
      script.add(patch({ kind: 'Pod', name: 'web-0' }, { metadata: { labels: { app: 'debug' } } }));
      script.resyncBudget();
      web.change({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } });
    },
    () => statefulSet({ replicas: 1 }).change({ replicas: 3, template: { spec: { priorityClassName: 'missing' } } }),
    () => {
      const web = statefulSet({ persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } });
      web.change({ replicas: 1 });
      script.add({ do: 'delete', target: { kind: 'Pod', name: 'web-1' }, policy: 'Foreground' });
    },
    () => {
      const web = daemonSet(rolling());
      script.add({ do: 'delete', target: script.any('Node') });
      script.add({ do: 'resync', kind: 'DaemonSet' });
      web.change(withImage('v2'));
    },
    () => {
      const web = daemonSet({ type: 'OnDelete' });
      script.add({ do: 'delete', target: web.target, policy: 'Orphan' });
      script.resyncBudget();
      web.change({ ...withImage('v2'), updateStrategy: { type: 'RollingUpdate', ...rolling() } });
      web.create();
      script.resyncBudget();
    },
  )();
  script.tick(3);
}
