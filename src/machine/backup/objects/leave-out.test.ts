import { expect, test } from 'vitest';
import { isGenerated, whyLeftOut } from './leave-out.ts';
import { objectOf, ownedBy } from './objects.testing.ts';

const DNS = 'metadata: { labels: { kubernetes.io/service-name: kube-dns } }';
const DELETED = 'metadata: { deletionTimestamp: t }';

test.each([
  ['Node'],
  ['Service default/kubernetes'],
  ['Pod', ownedBy('Job')],
  ['PersistentVolumeClaim', ownedBy('Pod')],
  ['EndpointSlice kube-system/x', DNS],
  ['ConfigMap n/kube-root-ca.crt'],
  ['Secret', 'type: skiff.dev/undo'],
  ['APIService.apiregistration.k8s.io'],
  ['ClusterRole skiff:x'],
  ['Secret kube-system/skiff-x'],
  ['Role kube-public/skiff:x'],
  ['Role', 'metadata: { labels: { kubernetes.io/bootstrapping: rbac-defaults } }'],
  ['FlowSchema', 'metadata: { annotations: { apf.kubernetes.io/autoupdate-spec: "true" } }'],
  ['Pod', 'metadata: { annotations: { kubernetes.io/config.mirror: x } }'],
])('%s is generated: %s', (title, fields = '') => expect(isGenerated(objectOf(title, fields))).toBe(true));

test.each([
  ['Pod'],
  ['Secret', ownedBy('CronJob')],
  ['PersistentVolumeClaim', ownedBy('StatefulSet')],
  ['EndpointSlice n/x', DNS],
  ['Secret kube-system/x', DNS],
  ['Secret n/kube-root-ca.crt'],
  ['ConfigMap n/skiff-x'],
  ['Namespace skiff-x', DELETED],
  ['PersistentVolumeClaim', DELETED],
  ['Job.batch', ownedBy('Flow')],
  ['APIService.apiregistration.k8s.io', 'spec: { service: {} }'],
  ['Flow', 'status: { phase: Failed }, type: helm.sh/release.v1'],
])('%s is restored: %s', (title, fields = '') => {
  expect([isGenerated(objectOf(title, fields)), whyLeftOut(objectOf(title, fields), true)]).toEqual([false, undefined]);
});

test.each([
  ['Secret', DELETED, 'being deleted'],
  ['Job.batch', ownedBy('CronJob'), 'a past run'],
  ['Pod', 'status: { phase: Failed }', 'has finished'],
  ['VolumeSnapshot.snapshot.storage.k8s.io', '', "a snapshot's data"],
])('%s is left out: %s', (title, fields, why) => expect(whyLeftOut(objectOf(title, fields), false)).toContain(why));

test("only a copy leaves out Helm's records", () => {
  expect([false, true].map((isCopy) => whyLeftOut(objectOf('Secret', 'type: helm.sh/release.v1'), isCopy))).toEqual([
    undefined,
    expect.stringContaining('Helm'),
  ]);
});
