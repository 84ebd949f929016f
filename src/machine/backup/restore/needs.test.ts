import { expect, test } from 'vitest';
import { objectOf } from '../objects/objects.testing.ts';
import { CRD, clusterObjectsFor, HELM_NAMESPACE } from './needs.ts';

const served = 'service: { namespace: shop }';
const clusterScoped = Object.entries({
  'Namespace shop': '',
  'Namespace other': `metadata: { annotations: { ${HELM_NAMESPACE}: shop } }`,
  'StorageClass used': '',
  'StorageClass unused': '',
  'PersistentVolume bound': 'spec: { claimRef: { name: x } }',
  'PersistentVolume free': '',
  'ClusterRoleBinding binding':
    'subjects: [{ kind: Group, name: "system:serviceaccounts:shop" }], roleRef: { kind: ClusterRole, name: role }',
  'ClusterRole.rbac.authorization.k8s.io role': 'rules: [{ apiGroups: [watched] }]',
  [`${CRD} watched`]: 'spec: { group: watched, example: { storageClassName: unused } }',
  [`${CRD} converted`]: `spec: { conversion: { webhook: { clientConfig: { ${served} } } } }`,
  'APIService api': `spec: { ${served} }`,
  'Webhook hook': `webhooks: [{ clientConfig: { ${served} } }]`,
}).map(([title, fields]) => objectOf(title, fields));
const selected = [
  objectOf(
    'App shop/x',
    'spec: { storageClassName: used, refs: [{ kind: Namespace, name: other }, { kind: PersistentVolume, name: free }] }',
  ),
];

test.each([
  [['shop'], {}, 'binding converted api hook shop used role watched', ''],
  [['shop'], { isCopy: true }, 'shop used', 'binding converted api hook'],
  [['shop'], { onlyClaims: true }, 'shop used', ''],
  ['all', {}, 'shop other used unused free binding role watched converted api hook', ''],
] as const)('%j with %j needs %s', (namespaces, options, ...expected) => {
  const { needed, withheld } = clusterObjectsFor(
    { selected, clusterScoped, volumes: new Map(), pods: [] },
    namespaces,
    { isCopy: false, onlyClaims: false, ...options },
  );
  expect([needed, withheld].map((all) => all.map(({ metadata }) => metadata.name).join(' '))).toEqual(expected);
});
