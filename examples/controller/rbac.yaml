# The permissions of pdb-controller.mts when it runs as this service account.
apiVersion: v1
kind: ServiceAccount
metadata: { name: pdb-controller, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: pdb-controller }
rules:
  - { apiGroups: [apps], resources: [deployments], verbs: [list, watch] }
  # Needed for blockOwnerDeletion where the OwnerReferencesPermissionEnforcement plugin is on.
  - { apiGroups: [apps], resources: [deployments/finalizers], verbs: [update] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch, create, update, delete] }
  - { apiGroups: [""], resources: [events], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: pdb-controller }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pdb-controller }
subjects: [{ kind: ServiceAccount, name: pdb-controller, namespace: default }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: pdb-controller, namespace: default }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [pdb-controller], verbs: [get, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: pdb-controller, namespace: default }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: pdb-controller }
subjects: [{ kind: ServiceAccount, name: pdb-controller, namespace: default }]
