// What becomes of one object in a restore, and in a copy.

import { expect, test } from 'vitest';
import { applyMergePatch } from '../../../kube/schema/patch/merge-patch.ts';
import { isGenerated, whyLeftOut } from '../objects/leave-out.ts';
import type { ApiObject } from '../objects/objects.ts';
import { asApiObject, copyOf } from '../objects/objects.ts';
import { rankOf } from './order.ts';
import { hasContentOf, portable } from './portable.ts';
import { moveToNamespace } from './rename.ts';
import { STOPPED, stopPatches } from './workloads.ts';

const object = (type: string, more: object = {}, metadata = {}) => {
  const [kind, group] = type.split(/\.(.*)/);
  return asApiObject({
    apiVersion: group ? `${group}/v1` : 'v1',
    kind,
    metadata: { name: 'x', namespace: 'shop', ...metadata },
    ...more,
  });
};
const contentOf = ({ apiVersion: _, kind: __, metadata: ___, ...content }: ApiObject) => content;
const TOKEN = { type: 'kubernetes.io/service-account-token' };
const mounting = (...names: string[]) => ({
  volumes: names.map((name) => ({ name })),
  initContainers: [{ volumeMounts: names.map((name) => ({ name })) }],
});
const ownedBy = (kind: string) => ({ ownerReferences: [{ kind, controller: true }] });

test.each([
  ['Pod', { spec: { priority: 1, ...mounting('own', 'kube-api-access-1') }, status: {} }, { spec: mounting('own') }],
  ['Secret', { ...TOKEN, data: {} }, TOKEN],
  ['Secret', { data: {} }, { data: {} }],
  ['ClusterRole.rbac.authorization.k8s.io', { aggregationRule: {}, rules: [] }, { aggregationRule: {} }],
  ['ClusterRole.rbac.authorization.k8s.io', { rules: [] }, { rules: [] }],
  ['Job.batch', { spec: { selector: {} } }, { spec: {} }],
  ['Job.batch', { spec: { manualSelector: true, selector: {} } }, { spec: { manualSelector: true, selector: {} } }],
])('a %s with %j is created with %j', (type, source, wanted) => {
  expect(contentOf(portable(object(type, source)))).toEqual(wanted);
});

test.each([
  ['Service', { clusterIP: '10.96.0.9', ports: [{ nodePort: 1 }] }, { ports: [{}] }, true],
  ['Service', { clusterIP: 'None' }, {}, false],
  ['Pod', { nodeName: 'a' }, {}, true],
  ['Job.batch', { suspend: true }, {}, true],
  ['CronJob.batch', { suspend: true }, {}, false],
  ['Issuer.example.com', { caBundle: 'x' }, {}, false],
])('a %s with %j is the same as one with %j: %s', (type, live, wanted, isSame) => {
  expect(hasContentOf(object(type, { spec: live }), object(type, { spec: wanted }))).toBe(isSame);
});

const selecting = (key: string, name: string) => ({ spec: { key, values: [name, 'other'] } });
const subjects = (...names: string[]) => ({
  subjects: names.map((name) => ({ name: `system:serviceaccount:${name}:a` })),
});

test.each([
  [
    'NetworkPolicy',
    selecting('kubernetes.io/metadata.name', 'shop'),
    selecting('kubernetes.io/metadata.name', 'copy'),
    /^$/,
  ],
  ['NetworkPolicy', selecting('app', 'shop'), undefined, /^$/],
  ['RoleBinding', subjects('shop', 'shops'), subjects('copy', 'shops'), /^$/],
  [
    'Service',
    { spec: { clusterIP: 'x', externalIPs: [], healthCheckNodePort: 1 } },
    { spec: {} },
    /external addresses/,
  ],
  [
    'HTTPRoute.gateway.networking.k8s.io',
    { spec: { namespace: 'shop' } },
    { spec: { namespace: 'copy' } },
    /same hosts/,
  ],
  ['Pod', { spec: { volumes: [{ nfs: {} }] } }, undefined, /same hostPath or NFS/],
  ['Secret', { data: { url: btoa('db.shop:5432') } }, undefined, /names a Service in shop/],
  ['ConfigMap', { data: { url: 'www.shop.example' } }, undefined, /^$/],
])('the copy of a %s with %j', (type, source, changed, notes) => {
  const copy = copyOf(object(type, source));
  expect(moveToNamespace(copy, 'shop', 'copy').join()).toMatch(notes);
  expect([copy.metadata.namespace, contentOf(copy)]).toEqual(['copy', changed ?? source]);
});

test('objects are created after what they need, and before their operators and what could refuse them', () => {
  const ranks = ['Namespace', 'Role', 'ServiceAccount', 'Secret', 'Service', 'Deployment', 'ResourceQuota'].map(
    (type) => rankOf(object(type), false),
  );
  const owned = (type: string) => object(type, {}, ownedBy('Widget'));
  expect([
    ranks,
    rankOf(owned('Deployment'), false),
    rankOf(owned('Widget'), true),
    rankOf(object('Role.example.com'), true),
  ]).toEqual([[0, 1, 2, 3, 4, 7, 8], 5, 5, 6]);
});

test.each([
  ['PersistentVolumeClaim', {}, ownedBy('Pod'), true],
  ['PersistentVolumeClaim', {}, ownedBy('StatefulSet'), undefined],
  ['PersistentVolumeClaim', {}, { deletionTimestamp: 'x' }, undefined],
  ['Secret', {}, { deletionTimestamp: 'x' }, 'it was being deleted'],
  ['Secret', { type: 'bootstrap.kubernetes.io/token' }, {}, true],
  ['Secret', { type: 'helm.sh/release.v1' }, {}, undefined],
  ['ConfigMap', {}, { name: 'skiff-x', namespace: 'kube-public' }, true],
  ['ConfigMap', {}, { name: 'skiff-x' }, undefined],
  ['Namespace', {}, { name: 'skiff-x', namespace: undefined }, undefined],
  ['APIService.apiregistration.k8s.io', { spec: {} }, {}, true],
  ['APIService.apiregistration.k8s.io', { spec: { service: {} } }, {}, undefined],
  ['Job.batch', {}, ownedBy('CronJob'), 'it is a past run of a CronJob'],
  ['Pod', { status: { phase: 'Failed' } }, {}, 'it has finished, and would run again'],
  ['Pod', {}, { annotations: { 'kubernetes.io/config.mirror': '' } }, true],
])('a %s with %j and %j is left out: %s', (type, more, metadata, why) => {
  expect(isGenerated(object(type, more, metadata)) || whyLeftOut(object(type, more, metadata), false)).toBe(why);
});

test.each([
  [
    'DaemonSet',
    { template: { spec: { nodeSelector: {} } } },
    { template: { spec: { nodeSelector: { [STOPPED]: 'true' } } } },
  ],
  ['CronJob', { suspend: false }, { suspend: true }],
  [
    'StatefulSet',
    { replicas: 3, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } },
    { replicas: 0, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain' } },
  ],
])('a %s is stopped once, and started as it was', (type, spec, stopped) => {
  const { stop, start } = stopPatches(object(type, { spec })) ?? expect.unreachable();
  expect([stop, stopPatches(object(type, { spec: stopped })), applyMergePatch(stopped, start)]).toEqual([
    stopped,
    undefined,
    spec,
  ]);
});
