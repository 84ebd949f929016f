import {
  type Availability,
  type FeatureGate,
  isAvailable,
  type VersionAndGates,
} from '../../../kube/api/feature-gates.ts';
import type { PolicyRule } from '../../../kube/api/rbac/v1.gen.ts';

/*
 * Rules of the default ClusterRoles. Lists are space-separated, and "core" is the group "".
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/#default-roles-and-role-bindings
 */

const words = (text: string): string[] => text.split(' ');

export function on(verbs: string, apiGroups: string, resources: string, resourceNames?: string): PolicyRule {
  return {
    verbs: words(verbs),
    apiGroups: words(apiGroups).map((group) => (group === 'core' ? '' : group)),
    resources: words(resources),
    ...(resourceNames && { resourceNames: words(resourceNames) }),
  };
}

const paths = (verbs: string, nonResourceURLs: string): PolicyRule => ({
  verbs: words(verbs),
  nonResourceURLs: words(nonResourceURLs),
});

export const read = 'get list watch';
const write = 'create delete deletecollection patch update';
const all = 'create delete deletecollection get list patch update watch';
const record = 'create patch update';
export const events = on(record, 'core events.k8s.io', 'events');

/** A rule of a default role, which may be limited to some clusters. */
export interface DefaultRule extends PolicyRule {
  readonly availability?: Availability;
}

export const when = (availability: Availability, ...rules: readonly PolicyRule[]): DefaultRule[] =>
  rules.map((rule) => ({ ...rule, availability }));

const gatedPaths: Readonly<Record<string, FeatureGate>> = {
  '/flagz': 'ComponentFlagz',
  '/statusz': 'ComponentStatusz',
};

const withServedPaths = (rule: PolicyRule, cluster: VersionAndGates): PolicyRule =>
  rule.nonResourceURLs
    ? {
        ...rule,
        nonResourceURLs: rule.nonResourceURLs.filter((path) => isAvailable({ gate: gatedPaths[path] }, cluster)),
      }
    : rule;

/** The rules that a cluster has. */
export const rulesIn = (cluster: VersionAndGates, rules: readonly DefaultRule[] = []): PolicyRule[] =>
  rules.flatMap(({ availability, ...rule }) =>
    !availability || isAvailable(availability, cluster) ? [withServedPaths(rule, cluster)] : [],
  );

/** Rules of the roles "system:controller:NAME", each bound to the service account kube-system/NAME. */
export const controllerRules: Readonly<Record<string, readonly DefaultRule[]>> = {
  'attachdetach-controller': [
    on('list watch', 'core', 'persistentvolumeclaims persistentvolumes'),
    on(read, 'core', 'nodes'),
    on('patch update', 'core', 'nodes/status'),
    on('list watch', 'core', 'pods'),
    events,
    on('create delete get list watch', 'storage.k8s.io', 'volumeattachments'),
    on(read, 'storage.k8s.io', 'csidrivers'),
    on(read, 'storage.k8s.io', 'csinodes'),
  ],
  'certificate-controller': [
    on('delete get list watch', 'certificates.k8s.io', 'certificatesigningrequests'),
    on('update', 'certificates.k8s.io', 'certificatesigningrequests/approval certificatesigningrequests/status'),
    on('approve', 'certificates.k8s.io', 'signers', 'kubernetes.io/kube-apiserver-client-kubelet'),
    on(
      'sign',
      'certificates.k8s.io',
      'signers',
      'kubernetes.io/kube-apiserver-client kubernetes.io/kube-apiserver-client-kubelet kubernetes.io/kubelet-serving kubernetes.io/legacy-unknown',
    ),
    on('create', 'authorization.k8s.io', 'subjectaccessreviews'),
    events,
  ],
  'clusterrole-aggregation-controller': [
    on('escalate get list patch update watch', 'rbac.authorization.k8s.io', 'clusterroles'),
  ],
  'cronjob-controller': [
    on('get list update watch', 'batch', 'cronjobs'),
    on('create delete get list patch update watch', 'batch', 'jobs'),
    on('update', 'batch', 'cronjobs/status'),
    on('update', 'batch', 'cronjobs/finalizers'),
    on('delete list watch', 'core', 'pods'),
    events,
  ],
  'daemon-set-controller': [
    on(read, 'apps extensions', 'daemonsets'),
    on('update', 'apps extensions', 'daemonsets/status'),
    on('update', 'apps extensions', 'daemonsets/finalizers'),
    on('list watch', 'core', 'nodes'),
    on('create delete list patch watch', 'core', 'pods'),
    on('create', 'core', 'pods/binding'),
    on('create delete get list patch update watch', 'apps', 'controllerrevisions'),
    events,
  ],
  'deployment-controller': [
    on('get list update watch', 'apps extensions', 'deployments'),
    on('update', 'apps extensions', 'deployments/status'),
    on('update', 'apps extensions', 'deployments/finalizers'),
    on('create delete get list patch update watch', 'apps extensions', 'replicasets'),
    on('get list update watch', 'core', 'pods'),
    events,
  ],
  'device-taint-eviction-controller': [
    ...when(
      { gate: 'DRADeviceTaints' },
      on('delete get list watch', 'core', 'pods'),
      on('patch update', 'core', 'pods/status'),
      on(read, 'resource.k8s.io', 'resourceclaims'),
      on(read, 'resource.k8s.io', 'resourceslices'),
      on(read, 'resource.k8s.io', 'deviceclasses'),
      events,
    ),
    ...when(
      { since: 37 },
      on('patch update', 'resource.k8s.io', 'devicetaintrules/status'),
      on(read, 'resource.k8s.io', 'devicetaintrules'),
    ),
  ],
  'disruption-controller': [
    on(read, 'apps extensions', 'deployments'),
    on(read, 'apps extensions', 'replicasets'),
    on(read, 'core', 'replicationcontrollers'),
    on(read, 'policy', 'poddisruptionbudgets'),
    on(read, 'apps', 'statefulsets'),
    on('update', 'policy', 'poddisruptionbudgets/status'),
    on('patch update', 'core', 'pods/status'),
    on('get', '*', '*/scale'),
    events,
  ],
  'endpoint-controller': [
    on(read, 'core', 'pods services'),
    on('create delete get list update watch', 'core', 'endpoints'),
    on('create', 'core', 'endpoints/restricted'),
    events,
  ],
  'endpointslice-controller': [
    on(read, 'core', 'nodes pods services'),
    on('update', 'core', 'services/finalizers'),
    on('create delete get list update watch', 'discovery.k8s.io', 'endpointslices'),
    events,
  ],
  'endpointslicemirroring-controller': [
    on(read, 'core', 'endpoints services'),
    on('update', 'core', 'services/finalizers'),
    on('update', 'core', 'endpoints/finalizers'),
    on('create delete get list update watch', 'discovery.k8s.io', 'endpointslices'),
    events,
  ],
  'ephemeral-volume-controller': [
    on(read, 'core', 'pods'),
    on('update', 'core', 'pods/finalizers'),
    on('create get list watch', 'core', 'persistentvolumeclaims'),
    events,
  ],
  'expand-controller': [
    on('get list patch update watch', 'core', 'persistentvolumes'),
    on('patch update', 'core', 'persistentvolumeclaims/status'),
    on(read, 'core', 'persistentvolumeclaims'),
    events,
    ...when({ removed: 36 }, on('get', 'core', 'services')),
  ],
  'generic-garbage-collector': [on('delete get list patch update watch', '*', '*'), events],
  'horizontal-pod-autoscaler': [
    on(read, 'autoscaling', 'horizontalpodautoscalers'),
    on('update', 'autoscaling', 'horizontalpodautoscalers/status'),
    on('get update', '*', '*/scale'),
    on('list watch', 'core', 'pods'),
    on('list watch', 'metrics.k8s.io', 'pods'),
    on(read, 'custom.metrics.k8s.io', '*'),
    on(read, 'external.metrics.k8s.io', '*'),
    events,
  ],
  'job-controller': [
    on('get list patch update watch', 'batch', 'jobs'),
    on('update', 'batch', 'jobs/status'),
    on('update', 'batch', 'jobs/finalizers'),
    on('create delete list patch watch', 'core', 'pods'),
    events,
  ],
  'legacy-service-account-token-cleaner': [
    on('get', 'core', 'configmaps', 'kube-apiserver-legacy-service-account-token-tracking'),
    on('delete patch', 'core', 'secrets'),
  ],
  'namespace-controller': [
    on('delete get list watch', 'core', 'namespaces'),
    on('update', 'core', 'namespaces/finalize namespaces/status'),
    on('delete deletecollection get list watch', '*', '*'),
  ],
  'node-controller': [
    on('delete get list patch update watch', 'core', 'nodes'),
    on('patch update', 'core', 'nodes/status'),
    on('patch update', 'core', 'pods/status'),
    on('delete get list watch', 'core', 'pods'),
    ...when({ since: 37 }, on(read, 'coordination.k8s.io', 'leases')),
    events,
  ],
  'persistent-volume-binder': [
    on('create delete get list update watch', 'core', 'persistentvolumes'),
    on('update', 'core', 'persistentvolumes/status'),
    on('get list update watch', 'core', 'persistentvolumeclaims'),
    on('update', 'core', 'persistentvolumeclaims/status'),
    on('create delete get list watch', 'core', 'pods'),
    on(read, 'storage.k8s.io', 'storageclasses'),
    on('list watch', 'core', 'nodes'),
    events,
    on('watch', 'core', 'events'),
    ...when({ removed: 36 }, on('get', 'core', 'services')),
  ],
  'pod-garbage-collector': [
    on('delete list watch', 'core', 'pods'),
    on(read, 'core', 'nodes'),
    on('patch', 'core', 'pods/status'),
  ],
  'pv-protection-controller': [on('get list update watch', 'core', 'persistentvolumes'), events],
  podcertificaterequestcleaner: when(
    { since: 37 },
    on('delete get list watch', 'certificates.k8s.io', 'podcertificaterequests'),
  ),
  'kube-apiserver-serving-clustertrustbundle-publisher': when(
    { since: 37 },
    on('attest', 'certificates.k8s.io', 'signers', 'kubernetes.io/kube-apiserver-serving'),
    on('create delete list update watch', 'certificates.k8s.io', 'clustertrustbundles'),
    events,
  ),
  'storage-version-migrator-controller': when(
    { since: 37 },
    on('list patch', '*', '*'),
    on('get', 'apiextensions.k8s.io', 'customresourcedefinitions'),
    on('patch', 'apiextensions.k8s.io', 'customresourcedefinitions/status'),
    on('update', 'storagemigration.k8s.io', 'storageversionmigrations/status'),
  ),
  'pvc-protection-controller': [
    on('get list update watch', 'core', 'persistentvolumeclaims'),
    ...when({ since: 36 }, on('update', 'core', 'persistentvolumeclaims/status')),
    on(read, 'core', 'pods'),
    events,
  ],
  'replicaset-controller': [
    on('get list update watch', 'apps extensions', 'replicasets'),
    on('update', 'apps extensions', 'replicasets/status'),
    on('update', 'apps extensions', 'replicasets/finalizers'),
    on('create delete list patch watch', 'core', 'pods'),
    events,
  ],
  'replication-controller': [
    on('get list update watch', 'core', 'replicationcontrollers'),
    on('update', 'core', 'replicationcontrollers/status'),
    on('update', 'core', 'replicationcontrollers/finalizers'),
    on('create delete list patch watch', 'core', 'pods'),
    events,
  ],
  'resource-claim-controller': [
    on(read, 'core', 'pods'),
    on('update', 'core', 'pods/finalizers'),
    on('create delete get list watch', 'resource.k8s.io', 'resourceclaims'),
    on('patch update', 'resource.k8s.io', 'resourceclaims resourceclaims/status'),
    on('patch update', 'core', 'pods/status'),
    events,
    ...when({ since: 36 }, on('patch update', 'resource.k8s.io', 'resourceclaims/binding')),
  ],
  'resourcequota-controller': [on('list watch', '*', '*'), on('update', 'core', 'resourcequotas/status'), events],
  'root-ca-cert-publisher': [on('create update', 'core', 'configmaps'), events],
  'route-controller': [on('list watch', 'core', 'nodes'), on('patch', 'core', 'nodes/status'), events],
  'selinux-warning-controller': [
    events,
    on(read, 'core', 'persistentvolumes'),
    on(read, 'core', 'persistentvolumeclaims'),
    on(read, 'core', 'pods'),
    on(read, 'storage.k8s.io', 'csidrivers'),
  ],
  'service-account-controller': [on('create', 'core', 'serviceaccounts'), events],
  'service-cidrs-controller': [
    on('get list patch update watch', 'networking.k8s.io', 'servicecidrs'),
    on('patch update', 'networking.k8s.io', 'servicecidrs/finalizers'),
    on('patch update', 'networking.k8s.io', 'servicecidrs/status'),
    on(read, 'networking.k8s.io', 'ipaddresses'),
    events,
  ],
  'service-controller': [
    on(read, 'core', 'services'),
    on('patch update', 'core', 'services/status'),
    on('list watch', 'core', 'nodes'),
    events,
  ],
  'statefulset-controller': [
    on('list watch', 'core', 'pods'),
    on(read, 'apps', 'statefulsets'),
    on('update', 'apps', 'statefulsets/status'),
    on('update', 'apps', 'statefulsets/finalizers'),
    on('create delete get patch update', 'core', 'pods'),
    on('create delete get list patch update watch', 'apps', 'controllerrevisions'),
    on('create get list watch', 'core', 'persistentvolumeclaims'),
    ...when({ removed: 35 }, events),
    on('delete update', 'core', 'persistentvolumeclaims'),
    on('update', 'core', 'pods/finalizers'),
    ...when({ since: 35 }, events),
  ],
  'ttl-after-finished-controller': [on('delete get list watch', 'batch', 'jobs'), events],
  'ttl-controller': [on('list patch update watch', 'core', 'nodes'), events],
  'validatingadmissionpolicy-status-controller': [
    on(read, 'admissionregistration.k8s.io', 'validatingadmissionpolicies'),
    on('get patch update', 'admissionregistration.k8s.io', 'validatingadmissionpolicies/status'),
    events,
  ],
  'volumeattributesclass-protection-controller': [
    on(read, 'core', 'persistentvolumeclaims'),
    on(read, 'core', 'persistentvolumes'),
    on('get list update watch', 'storage.k8s.io', 'volumeattributesclasses'),
    events,
  ],
};

export const clusterRoleRules: Readonly<Record<string, readonly DefaultRule[]>> = {
  'cluster-admin': [on('*', '*', '*'), paths('*', '*')],
  'system:aggregate-to-admin': [
    on('create', 'authorization.k8s.io', 'localsubjectaccessreviews'),
    on(all, 'rbac.authorization.k8s.io', 'rolebindings roles'),
  ],
  'system:aggregate-to-edit': [
    on(read, 'core', 'pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy'),
    on('impersonate', 'core', 'serviceaccounts'),
    on(write, 'core', 'pods pods/attach pods/exec pods/portforward pods/proxy'),
    on('create', 'core', 'pods/eviction'),
    ...when(
      { removed: 35 },
      on(
        write,
        'core',
        'configmaps events persistentvolumeclaims replicationcontrollers replicationcontrollers/scale secrets serviceaccounts services services/proxy',
      ),
    ),
    ...when(
      { since: 35 },
      on(
        write,
        'core',
        'configmaps persistentvolumeclaims replicationcontrollers replicationcontrollers/scale secrets serviceaccounts services services/proxy',
      ),
    ),
    on('create', 'core', 'serviceaccounts/token'),
    ...when({ since: 35 }, on(write, 'core events.k8s.io', 'events')),
    on(
      write,
      'apps',
      'daemonsets deployments deployments/rollback deployments/scale replicasets replicasets/scale statefulsets statefulsets/scale',
    ),
    on(write, 'autoscaling', 'horizontalpodautoscalers'),
    on(write, 'batch', 'cronjobs jobs'),
    on(
      write,
      'extensions',
      'daemonsets deployments deployments/rollback deployments/scale ingresses networkpolicies replicasets replicasets/scale replicationcontrollers/scale',
    ),
    on(write, 'policy', 'poddisruptionbudgets'),
    on(write, 'networking.k8s.io', 'ingresses networkpolicies'),
    on(all, 'coordination.k8s.io', 'leases'),
    on(write, 'resource.k8s.io', 'resourceclaims resourceclaimtemplates'),
  ],
  'system:aggregate-to-view': [
    on(
      read,
      'core',
      'configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods replicationcontrollers replicationcontrollers/scale serviceaccounts services services/status',
    ),
    ...when(
      { removed: 35 },
      on(
        read,
        'core',
        'bindings events limitranges namespaces/status pods/log pods/status replicationcontrollers/status resourcequotas resourcequotas/status',
      ),
    ),
    ...when(
      { since: 35 },
      on(
        read,
        'core',
        'bindings limitranges namespaces/status pods/log pods/status replicationcontrollers/status resourcequotas resourcequotas/status',
      ),
    ),
    on(read, 'core', 'namespaces'),
    ...when({ since: 35 }, on(read, 'core events.k8s.io', 'events')),
    on(read, 'discovery.k8s.io', 'endpointslices'),
    on(
      read,
      'apps',
      'controllerrevisions daemonsets daemonsets/status deployments deployments/scale deployments/status replicasets replicasets/scale replicasets/status statefulsets statefulsets/scale statefulsets/status',
    ),
    on(read, 'autoscaling', 'horizontalpodautoscalers horizontalpodautoscalers/status'),
    on(read, 'batch', 'cronjobs cronjobs/status jobs jobs/status'),
    on(
      read,
      'extensions',
      'daemonsets daemonsets/status deployments deployments/scale deployments/status ingresses ingresses/status networkpolicies replicasets replicasets/scale replicasets/status replicationcontrollers/scale',
    ),
    on(read, 'policy', 'poddisruptionbudgets poddisruptionbudgets/status'),
    on(read, 'networking.k8s.io', 'ingresses ingresses/status networkpolicies'),
    on(read, 'resource.k8s.io', 'resourceclaims resourceclaims/status resourceclaimtemplates'),
  ],
  'system:auth-delegator': [
    on('create', 'authentication.k8s.io', 'tokenreviews'),
    on('create', 'authorization.k8s.io', 'subjectaccessreviews'),
  ],
  'system:basic-user': [
    on('create', 'authorization.k8s.io', 'selfsubjectaccessreviews selfsubjectrulesreviews'),
    on('create', 'authentication.k8s.io', 'selfsubjectreviews'),
  ],
  'system:certificates.k8s.io:certificatesigningrequests:nodeclient': [
    on('create', 'certificates.k8s.io', 'certificatesigningrequests/nodeclient'),
  ],
  'system:certificates.k8s.io:certificatesigningrequests:selfnodeclient': [
    on('create', 'certificates.k8s.io', 'certificatesigningrequests/selfnodeclient'),
  ],
  'system:certificates.k8s.io:kube-apiserver-client-approver': [
    on('approve', 'certificates.k8s.io', 'signers', 'kubernetes.io/kube-apiserver-client'),
  ],
  'system:certificates.k8s.io:kube-apiserver-client-kubelet-approver': [
    on('approve', 'certificates.k8s.io', 'signers', 'kubernetes.io/kube-apiserver-client-kubelet'),
  ],
  'system:certificates.k8s.io:kubelet-serving-approver': [
    on('approve', 'certificates.k8s.io', 'signers', 'kubernetes.io/kubelet-serving'),
  ],
  'system:certificates.k8s.io:legacy-unknown-approver': [
    on('approve', 'certificates.k8s.io', 'signers', 'kubernetes.io/legacy-unknown'),
  ],
  'system:discovery': [
    paths('get', '/api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/'),
  ],
  'system:heapster': [on(read, 'core', 'events namespaces nodes pods'), on(read, 'extensions', 'deployments')],
  'system:kube-aggregator': [on(read, 'core', 'endpoints services')],
  'system:kube-controller-manager': [
    events,
    on('create', 'coordination.k8s.io', 'leases'),
    on('get update', 'coordination.k8s.io', 'leases', 'kube-controller-manager'),
    on('create', 'core', 'secrets serviceaccounts'),
    on('delete', 'core', 'secrets'),
    on('get', 'core', 'configmaps namespaces secrets serviceaccounts'),
    on('update', 'core', 'secrets serviceaccounts'),
    on('create', 'authentication.k8s.io', 'tokenreviews'),
    on('create', 'authorization.k8s.io', 'subjectaccessreviews'),
    on('list watch', '*', '*'),
    on('create', 'core', 'serviceaccounts/token'),
  ],
  'system:kube-dns': [on('list watch', 'core', 'endpoints services')],
  'system:kube-scheduler': [
    events,
    on('create', 'coordination.k8s.io', 'leases'),
    on('get list update watch', 'coordination.k8s.io', 'leases', 'kube-scheduler'),
    on(all, 'coordination.k8s.io', 'leasecandidates'),
    on(read, 'core', 'nodes'),
    on('delete get list watch', 'core', 'pods'),
    on('create', 'core', 'bindings pods/binding'),
    on('patch update', 'core', 'pods/status'),
    on(read, 'core', 'replicationcontrollers services'),
    on(read, 'apps extensions', 'replicasets'),
    on(read, 'apps', 'statefulsets'),
    on(read, 'policy', 'poddisruptionbudgets'),
    on(read, 'core', 'persistentvolumeclaims persistentvolumes'),
    on('create', 'authentication.k8s.io', 'tokenreviews'),
    on('create', 'authorization.k8s.io', 'subjectaccessreviews'),
    on(read, 'storage.k8s.io', 'csinodes'),
    on(read, 'storage.k8s.io', 'volumeattachments'),
    on(read, 'core', 'namespaces'),
    on(read, 'storage.k8s.io', 'csidrivers'),
    on(read, 'storage.k8s.io', 'csistoragecapacities'),
    on(read, 'resource.k8s.io', 'deviceclasses'),
    on('get list patch update watch', 'resource.k8s.io', 'resourceclaims'),
    on('get list patch update watch', 'resource.k8s.io', 'resourceclaims/status'),
    on('update', 'core', 'pods/finalizers'),
    on(read, 'resource.k8s.io', 'resourceslices'),
    ...when({ gate: 'DRAExtendedResource' }, on('create delete', 'resource.k8s.io', 'resourceclaims')),
    ...when({ since: 37 }, on(read, 'resource.k8s.io', 'devicetaintrules')),
    ...when({ since: 36 }, on('patch update', 'resource.k8s.io', 'resourceclaims/binding')),
    ...when(
      { gate: 'GenericWorkload' },
      on(read, 'scheduling.k8s.io', 'podgroups'),
      on('patch update', 'scheduling.k8s.io', 'podgroups/status'),
    ),
  ],
  'system:kubelet-api-admin': [
    on(read, 'core', 'nodes'),
    on('proxy', 'core', 'nodes'),
    on('*', 'core', 'nodes/log nodes/metrics nodes/proxy nodes/stats'),
    on('*', 'core', 'nodes/configz nodes/healthz nodes/pods'),
  ],
  'system:cluster-trust-bundle-discovery': when({ since: 37 }, on(read, 'certificates.k8s.io', 'clustertrustbundles')),
  'system:monitoring': [
    paths('get', '/flagz /healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/* /statusz'),
    on('get', 'core', 'nodes/metrics'),
  ],
  'system:node': [
    on('create', 'authentication.k8s.io', 'tokenreviews'),
    on('create', 'authorization.k8s.io', 'localsubjectaccessreviews subjectaccessreviews'),
    on(read, 'core', 'services'),
    on('create get list watch', 'core', 'nodes'),
    on('patch update', 'core', 'nodes/status'),
    on('patch update', 'core', 'nodes'),
    ...when({ removed: 35 }, on(record, 'core', 'events')),
    ...when({ since: 35 }, events),
    on(read, 'core', 'pods'),
    on('create delete', 'core', 'pods'),
    on('patch update', 'core', 'pods/status'),
    on('create', 'core', 'pods/eviction'),
    on(read, 'core', 'configmaps secrets'),
    on('get', 'core', 'persistentvolumeclaims persistentvolumes'),
    on('get', 'core', 'endpoints'),
    on('create get list watch', 'certificates.k8s.io', 'certificatesigningrequests'),
    on('create delete get patch update', 'coordination.k8s.io', 'leases'),
    on('get', 'storage.k8s.io', 'volumeattachments'),
    on('create', 'core', 'serviceaccounts/token'),
    on('get patch update', 'core', 'persistentvolumeclaims/status'),
    on(read, 'storage.k8s.io', 'csidrivers'),
    on('create delete get patch update', 'storage.k8s.io', 'csinodes'),
    on(read, 'node.k8s.io', 'runtimeclasses'),
    on('get', 'resource.k8s.io', 'resourceclaims'),
    on('deletecollection', 'resource.k8s.io', 'resourceslices'),
    ...when({ since: 37 }, on(read, 'certificates.k8s.io', 'clustertrustbundles')),
    on('get', 'core', 'serviceaccounts'),
    ...when({ since: 37 }, on('create get list watch', 'certificates.k8s.io', 'podcertificaterequests')),
  ],
  'system:node-bootstrapper': [on('create get list watch', 'certificates.k8s.io', 'certificatesigningrequests')],
  'system:node-problem-detector': [on('get', 'core', 'nodes'), on('patch', 'core', 'nodes/status'), events],
  'system:node-proxier': [
    on('list watch', 'core', 'endpoints services'),
    on(read, 'core', 'nodes'),
    ...when({ removed: 38 }, events),
    on('list watch', 'networking.k8s.io', 'servicecidrs'),
    ...when({ since: 38 }, events),
    on('list watch', 'discovery.k8s.io', 'endpointslices'),
  ],
  'system:persistent-volume-provisioner': [
    on('create delete get list watch', 'core', 'persistentvolumes'),
    on('get list update watch', 'core', 'persistentvolumeclaims'),
    on(read, 'storage.k8s.io', 'storageclasses'),
    on('watch', 'core', 'events'),
    events,
  ],
  'system:public-info-viewer': [paths('get', '/healthz /livez /readyz /version /version/')],
  'system:service-account-issuer-discovery': [
    paths(
      'get',
      '/.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/',
    ),
  ],
  'system:volume-scheduler': [
    on('get list patch update watch', 'core', 'persistentvolumes'),
    on(read, 'storage.k8s.io', 'storageclasses'),
    on('get list patch update watch', 'core', 'persistentvolumeclaims'),
  ],
};
