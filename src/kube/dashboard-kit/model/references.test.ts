import { expect, test } from 'vitest';
import type { ObjectRef } from '../../api/machinery/object-ref.ts';
import { ownersOf, referencesOf, routeOf } from './references.ts';

const GATEWAY = 'gateway.networking.k8s.io';
const object = (fields: object, apiVersion = 'v1', kind = 'Thing') =>
  Object({ apiVersion, kind, metadata: { name: 'o', namespace: 'ns' }, ...fields });
const texts = (refs: readonly ObjectRef[] = []) =>
  refs.map(({ group, kind, namespace, name }) => `${group}/${kind} ${namespace}/${name}`);

test.each([
  [{ scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' } }, ['apps/Deployment ns/a']],
  [{ roleRef: { apiGroup: 'rbac', kind: 'Role', name: 'a' } }, ['rbac/Role ns/a']],
  [{ subjects: [{ kind: 'ServiceAccount', namespace: 'other', name: 'a' }] }, ['/ServiceAccount other/a']],
  [
    { parentRefs: [{ name: 'a' }, { group: '', kind: 'Service', name: 'b' }] },
    [`${GATEWAY}/Gateway ns/a`, '/Service ns/b'],
  ],
  [{ volumes: [{ secret: { secretName: 'a' } }], env: [{ secretKeyRef: { name: 'a' } }] }, ['/Secret ns/a']],
  [{ configMapRef: { name: 'a' }, storageClassName: 'b' }, ['/ConfigMap ns/a', 'storage.k8s.io/StorageClass ns/b']],
  [{ claimRef: { name: 'a' }, nodeName: '', matchLabels: { secretName: 'a' }, status: { nodeName: 'a' } }, []],
])('%j refers to %j', (spec, expected) => {
  expect(texts(referencesOf(object({ spec })))).toEqual(expected);
});

test('a Gateway API route has its hostnames, its first path and each backend once', () => {
  const rules = [
    { matches: [{ path: { value: '/a' } }], backendRefs: [{ name: 'a' }] },
    { backendRefs: [{ name: 'a' }, { name: 'b', namespace: 'other' }] },
  ];
  const spec = { hostnames: ['a.example'], rules };
  const route = routeOf(object({ spec }, `${GATEWAY}/v1`, 'HTTPRoute'));
  expect(route).toMatchObject({ hosts: ['a.example'], path: '/a' });
  expect(texts(route?.backends)).toEqual(['/Service ns/a', '/Service other/b']);
  expect(routeOf(object({ spec }, `${GATEWAY}/v1`, 'Gateway'))).toBeUndefined();
  expect(routeOf(object({ spec }, 'other.example/v1', 'Ingress'))).toBeUndefined();
});

test('owners are in the namespace of the object, except for a Node', () => {
  const ownerReferences = [
    { apiVersion: 'v1', kind: 'Node', name: 'a' },
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'b', controller: true },
  ];
  const owned = object({ metadata: { namespace: 'ns', ownerReferences } });
  expect(texts(ownersOf(owned))).toEqual(['/Node /a', 'apps/ReplicaSet ns/b']);
  expect(texts(ownersOf(owned, true))).toEqual(['apps/ReplicaSet ns/b']);
});
