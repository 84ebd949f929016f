import { GROUP } from './names.ts';

const read = ['get', 'list', 'watch'];
const apiGroups = [GROUP];

/** Submitting runs code on volunteers' machines, so only viewing is aggregated into the built-in roles. */
export const userRoles = [
  {
    name: 'skiff:grid:view',
    labels: { 'rbac.authorization.k8s.io/aggregate-to-view': 'true' },
    rules: [{ apiGroups, resources: ['batches'], verbs: read }],
  },
  {
    name: 'skiff:grid:submit',
    labels: {},
    rules: [
      { apiGroups, resources: ['batches'], verbs: [...read, 'create', 'update', 'patch', 'delete'] },
      { apiGroups, resources: ['batches/files', 'batches/workers', 'batches/validator'], verbs: ['create'] },
      { apiGroups, resources: ['batches/files', 'batches/results'], verbs: ['get'] },
    ],
  },
  {
    name: 'skiff:grid:invite',
    labels: {},
    rules: [
      { apiGroups, resources: ['accounts'], verbs: ['list', 'create', 'delete'] },
      { apiGroups, resources: ['accounts/credentials'], verbs: ['create'] },
    ],
  },
];
