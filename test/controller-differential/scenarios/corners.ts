/** Short ways to the known differences that random moves rarely reach, so that their rules meet the peer too. */

import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import type { KindName } from '../kinds.ts';
import { BROKEN_IMAGE, PROGRESS_DEADLINE_SECONDS, SEQUENCE_LABEL } from '../steps.ts';
import { labels, merged } from '../templates.ts';
import { overdue, yearly } from './batch.ts';
import { create, patch, type Script, scoped } from './script.ts';
import { companions, Workload } from './workload.ts';

const withImage = (image: string) => ({ template: { spec: { containers: [{ name: 'main', image }] } } });
const recreate = { strategy: { type: 'Recreate', rollingUpdate: null } };
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

/** Consecutive values of `turn` play every case. */
export async function corner(script: Script, turn: number): Promise<void> {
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
  const cronJob = (spec: JsonObject) => {
    const template = merged(withImage('v1').template, {
      spec: { restartPolicy: 'Never', automountServiceAccountToken: false },
    });
    const web = new Workload(script, 'CronJob', {
      schedule: yearly(1),
      jobTemplate: { spec: { template, backoffLimit: 0 } },
      ...spec,
    });
    web.create();
    script.add(overdue(web.target));
    script.add({ do: 'nudge', kind: 'CronJob' });
    script.tick();
    return web;
  };
  const addVolume = (name: string, spec: JsonObject = {}) => {
    const fields = {
      accessModes: claim.accessModes,
      capacity: { storage: '1Gi' },
      storageClassName: '$NS',
      csi: { driver: 'example.com', volumeHandle: name },
    };
    return create('PersistentVolume', `$NS-${name}`, { spec: { ...fields, ...spec } }, scoped());
  };
  const addClaim = (name: string) =>
    script.add(create('PersistentVolumeClaim', name, { spec: { ...claim, storageClassName: '$NS' } }));
  const cases = [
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
      const web = statefulSet({ ...held, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } });
      web.change({ replicas: 1 });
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
    () => {
      const web = statefulSet({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } });
      web.change({ replicas: 1 });
      script.tick();
      web.change({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain' } });
    },
    () => {
      const web = new Workload(script, 'Service', { selector: labels, ports: [{ port: 80 }], clusterIP: 'None' });
      web.create();
      web.change({ type: 'ExternalName', externalName: 'example.com', clusterIP: null, clusterIPs: null });
      web.change({ type: 'ClusterIP', externalName: null });
    },
    () => {
      script.add(addVolume('a'));
      for (const name of ['b', 'a', 'c']) addClaim(name);
      script.add(patch(script.any('PersistentVolume'), { spec: { claimRef: null } }));
    },
    () => {
      script.add(...['a', 'b', 'c'].map((name) => addVolume(name, { claimRef: { namespace: '$NS', name: 'a' } })));
      addClaim('a');
    },
    () => {
      const web = cronJob({ concurrencyPolicy: 'Replace' });
      web.change({ schedule: yearly(2) });
      script.add({ do: 'nudge', kind: 'CronJob' });
      script.tick();
      script.add({ do: 'delete', target: web.target, policy: 'Foreground' });
    },
    () => {
      const web = cronJob({});
      script.add(patch(script.any('Job'), { metadata: { finalizers: ['example.com/hold'] } }));
      script.add({ do: 'report', target: script.pod(), state: 0 });
      script.add({ do: 'delete', target: web.target });
      web.create();
    },
  ];
  cases[turn % cases.length]?.();
  script.tick(3);
}
