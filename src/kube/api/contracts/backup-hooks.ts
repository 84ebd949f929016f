/** The ConfigMap that maps the UID of each pod whose after-hook has yet to run to its "NAMESPACE/NAME". */
export const PENDING_HOOKS = { namespace: 'kube-system', name: 'skiff-backup-hooks' } as const;
