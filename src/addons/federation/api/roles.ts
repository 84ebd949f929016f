import { GROUP, POLICY_GROUP } from './names.ts';

const policies = { apiGroups: [POLICY_GROUP], resources: ['propagationpolicies', 'overridepolicies'] };
const placements = { apiGroups: [GROUP], resources: ['placements'] };
const read = ['get', 'list', 'watch'];

/** ClusterRoles that extend the built-in ones: a namespace's admin may federate it, and its viewers see where it runs. */
export const userRoles = [
  {
    name: 'skiff:federation:admin',
    extend: 'admin',
    rules: [
      { ...policies, verbs: [...read, 'create', 'update', 'patch', 'delete', 'deletecollection'] },
      { ...placements, verbs: ['delete'] },
      {
        apiGroups: ['multicluster.x-k8s.io'],
        resources: ['serviceexports'],
        verbs: [...read, 'create', 'update', 'patch', 'delete'],
      },
    ],
  },
  // Not OverridePolicies, which may hold the contents of Secrets.
  {
    name: 'skiff:federation:view',
    extend: 'view',
    rules: [
      { ...policies, resources: ['propagationpolicies'], verbs: read },
      { ...placements, verbs: read },
    ],
  },
];
