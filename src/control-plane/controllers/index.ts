import { clustertrustbundles, podcertificaterequests } from '../../kube/api/certificates/v1.gen.ts';
import { type Availability, isAvailable } from '../../kube/api/feature-gates.ts';
import type { ResourceType } from '../../kube/api/machinery/resource.ts';
import { podgroups } from '../../kube/api/scheduling/v1alpha2.gen.ts';
import { storageversionmigrations } from '../../kube/api/storagemigration/v1.gen.ts';
import { storageversionmigrations as betaMigrations } from '../../kube/api/storagemigration/v1beta1.gen.ts';
import { defaultFeatures } from '../../kube/component-base/features.ts';
import { startAttachDetachController } from './attachdetach/attach-detach-controller.ts';
import { startBootstrapSignerController } from './bootstrapsigner/bootstrap-signer-controller.ts';
import { startClusterRoleAggregationController } from './clusterroleaggregation/cluster-role-aggregation-controller.ts';
import { startCronJobController } from './cronjob/cronjob-controller.ts';
import { startCsrApprovingController } from './csrapproving/csr-approving-controller.ts';
import { startKubeletServingApprover } from './csrapproving/kubelet-serving-approver.ts';
import { startCsrCleanerController } from './csrcleaner/csr-cleaner-controller.ts';
import { startCsrSigningController } from './csrsigning/csr-signing-controller.ts';
import { startDaemonSetController } from './daemonset/daemonset-controller.ts';
import { startDeploymentController } from './deployment/deployment-controller.ts';
import { startDeviceTaintEvictionController } from './devicetainteviction/device-taint-eviction-controller.ts';
import { startDisruptionController } from './disruption/disruption-controller.ts';
import { startEndpointsController } from './endpoints/endpoints-controller.ts';
import { startEndpointSliceController } from './endpointslice/endpointslice-controller.ts';
import { startEndpointSliceMirroringController } from './endpointslice/mirroring-controller.ts';
import { startEphemeralVolumeController } from './ephemeralvolume/ephemeral-volume-controller.ts';
import { startFlowSchemaStatusController } from './flowschemastatus/flow-schema-status-controller.ts';
import { startGarbageCollector } from './garbage-collector/garbage-collector.ts';
import { startJobController } from './job/job-controller.ts';
import { startTtlAfterFinishedController } from './job/ttl-controller.ts';
import { startLegacyTokenCleanerController } from './legacytokens/legacy-token-cleaner-controller.ts';
import { startLegacyTokenTrackingController } from './legacytokens/legacy-token-tracking-controller.ts';
import { startK3sClassController } from './localpath/k3s-class.ts';
import { startLocalPathProvisioner } from './localpath/local-path-provisioner.ts';
import { startSimulatedStorageController } from './localpath/simulated-storage.ts';
import { startNamespaceController } from './namespace/namespace-controller.ts';
import { startNodeIpamController } from './nodeipam/node-ipam-controller.ts';
import { startNodeLifecycleController } from './nodelifecycle/node-lifecycle-controller.ts';
import { startPersistentVolumeBinder } from './persistentvolume/persistent-volume-binder.ts';
import { startHorizontalPodAutoscalerController } from './podautoscaler/horizontal-pod-autoscaler-controller.ts';
import { startPodGarbageCollector } from './podgc/pod-garbage-collector.ts';
import { startPodGroupProtectionController } from './podgroupprotection/pod-group-protection-controller.ts';
import { startReplicaSetController } from './replicaset/replicaset-controller.ts';
import { startReplicationController } from './replicationcontroller/replication-controller.ts';
import { startResourceClaimController } from './resourceclaim/resource-claim-controller.ts';
import { startResourceQuotaController } from './resourcequota/resource-quota-controller.ts';
import { startLegacyServiceCaPublisher } from './rootca/legacy-service-ca.ts';
import { startRootCaPublisher } from './rootca/root-ca-publisher.ts';
import { startServiceAccountController } from './serviceaccount/serviceaccount-controller.ts';
import { startServiceAccountTokensController } from './serviceaccount/tokens-controller.ts';
import { startIpRepairController } from './servicecidrs/ip-repair-controller.ts';
import { startServiceCidrsController } from './servicecidrs/service-cidrs-controller.ts';
import { startServiceLbController } from './servicelb/service-lb-controller.ts';
import type { ControllerContext, ControllerHandle } from './shared/context.ts';
import { onDemand } from './shared/on-demand.ts';
import { startSizedCapacityController } from './sizedvolume/capacity-controller.ts';
import { startSizedProvisioner } from './sizedvolume/sized-provisioner.ts';
import { startStatefulSetController } from './statefulset/statefulset-controller.ts';
import { startPvProtectionController } from './storageprotection/pv-protection-controller.ts';
import { startPvcProtectionController } from './storageprotection/pvc-protection-controller.ts';
import { startVacProtectionController } from './storageprotection/vac-protection-controller.ts';
import { startStorageVersionMigrator } from './storageversionmigrator/storage-version-migrator.ts';
import { startTaintEvictionController } from './tainteviction/taint-eviction-controller.ts';
import { startTokenCleanerController } from './tokencleaner/token-cleaner-controller.ts';
import { startTtlController } from './ttl/ttl-controller.ts';
import { startValidatingAdmissionPolicyStatusController } from './validatingadmissionpolicystatus/validating-admission-policy-status-controller.ts';
import { startVeleroController } from './velero/activation.ts';
import { startVolumeExpandController } from './volumeexpand/volume-expand-controller.ts';

export type { ControllerContext, ControllerHandle } from './shared/context.ts';

export interface ControllerDescriptor {
  /** The name in kube-controller-manager's --controllers. */
  readonly name: string;
  readonly start: (context: ControllerContext) => ControllerHandle;
  /** Runs only where one of these resources is served. */
  readonly needs?: readonly Pick<ResourceType, 'group' | 'version' | 'resource'>[];
  /** Runs only in these versions, or with this gate. */
  readonly when?: Availability;
}

/** Every controller, in the order in which they are started. */
export const controllers: readonly ControllerDescriptor[] = [
  { name: 'pod-garbage-collector-controller', start: startPodGarbageCollector },
  { name: 'clusterrole-aggregation-controller', start: startClusterRoleAggregationController },
  { name: 'resourcequota-controller', start: startResourceQuotaController },
  { name: 'namespace-controller', start: startNamespaceController },
  { name: 'serviceaccount-controller', start: startServiceAccountController },
  { name: 'serviceaccount-token-controller', start: startServiceAccountTokensController },
  { name: 'legacy-serviceaccount-token-cleaner-controller', start: startLegacyTokenCleanerController },
  { name: 'root-ca-certificate-publisher-controller', start: startRootCaPublisher },
  { name: 'service-ca-certificate-publisher-controller', start: startLegacyServiceCaPublisher },
  { name: 'node-ipam-controller', start: startNodeIpamController },
  { name: 'node-lifecycle-controller', start: startNodeLifecycleController },
  { name: 'ttl-controller', start: startTtlController },
  { name: 'taint-eviction-controller', start: startTaintEvictionController },
  { name: 'device-taint-eviction-controller', start: startDeviceTaintEvictionController },
  { name: 'resourceclaim-controller', start: startResourceClaimController },
  { name: 'endpoints-controller', start: startEndpointsController },
  { name: 'endpointslice-controller', start: startEndpointSliceController },
  { name: 'endpointslice-mirroring-controller', start: startEndpointSliceMirroringController },
  { name: 'deployment-controller', start: startDeploymentController },
  { name: 'replicaset-controller', start: startReplicaSetController },
  { name: 'replicationcontroller-controller', start: startReplicationController },
  { name: 'daemonset-controller', start: startDaemonSetController },
  { name: 'statefulset-controller', start: startStatefulSetController },
  { name: 'horizontal-pod-autoscaler-controller', start: startHorizontalPodAutoscalerController },
  { name: 'disruption-controller', start: startDisruptionController },
  { name: 'persistentvolume-binder-controller', start: startPersistentVolumeBinder },
  { name: 'persistentvolume-attach-detach-controller', start: startAttachDetachController },
  { name: 'persistentvolume-expander-controller', start: startVolumeExpandController },
  { name: 'ephemeral-volume-controller', start: startEphemeralVolumeController },
  // Kubernetes has no built-in provisioner.
  { name: 'local-path-provisioner', start: startLocalPathProvisioner },
  { name: 'sized-volume-provisioner', start: startSizedProvisioner },
  { name: 'sized-volume-capacity-controller', start: startSizedCapacityController },
  { name: 'k3s-storage-class-controller', start: startK3sClassController },
  { name: 'simulated-storage-controller', start: startSimulatedStorageController },
  { name: 'velero-missing-data-controller', start: startVeleroController },
  { name: 'persistentvolumeclaim-protection-controller', start: startPvcProtectionController },
  // Part of the previous controller in Kubernetes.
  {
    name: 'persistentvolumeclaim-usage-controller',
    start: onDemand(async () => (await import('./storageprotection/pvc-usage-controller.ts')).startPvcUsageController),
    when: { since: 37 },
  },
  { name: 'persistentvolume-protection-controller', start: startPvProtectionController },
  { name: 'volumeattributesclass-protection-controller', start: startVacProtectionController },
  { name: 'podgroup-protection-controller', start: startPodGroupProtectionController, needs: [podgroups] },
  {
    name: 'storage-version-migrator-controller',
    start: startStorageVersionMigrator,
    needs: [storageversionmigrations, betaMigrations],
  },
  { name: 'service-cidr-controller', start: startServiceCidrsController },
  { name: 'service-ip-repair-controller', start: startIpRepairController },
  // Part of the cloud-controller-manager in Kubernetes.
  { name: 'service-lb-controller', start: startServiceLbController },
  { name: 'job-controller', start: startJobController },
  { name: 'cronjob-controller', start: startCronJobController },
  { name: 'ttl-after-finished-controller', start: startTtlAfterFinishedController },
  { name: 'certificatesigningrequest-signing-controller', start: startCsrSigningController },
  { name: 'certificatesigningrequest-approving-controller', start: startCsrApprovingController },
  // Kubernetes requires manual approval of serving certificates.
  { name: 'kubelet-serving-approver-controller', start: startKubeletServingApprover },
  { name: 'certificatesigningrequest-cleaner-controller', start: startCsrCleanerController },
  {
    name: 'podcertificaterequest-cleaner-controller',
    start: onDemand(
      async () => (await import('./podcertificatecleaner/pod-certificate-cleaner.ts')).startPodCertificateCleaner,
    ),
    needs: [podcertificaterequests],
  },
  {
    name: 'kube-apiserver-serving-clustertrustbundle-publisher-controller',
    start: onDemand(async () => (await import('./rootca/trust-bundle-publisher.ts')).startTrustBundlePublisher),
    needs: [clustertrustbundles],
  },
  { name: 'bootstrap-signer-controller', start: startBootstrapSignerController },
  { name: 'token-cleaner-controller', start: startTokenCleanerController },
  { name: 'validatingadmissionpolicy-status-controller', start: startValidatingAdmissionPolicyStatusController },
  // These two run in kube-apiserver in Kubernetes.
  { name: 'legacy-token-tracking-controller', start: startLegacyTokenTrackingController },
  { name: 'flow-schema-status-controller', start: startFlowSchemaStatusController },
  // Last, so that it can reuse the other controllers' informers.
  { name: 'garbage-collector-controller', start: startGarbageCollector },
];

/** The caller starts the informers. */
export function startControllers(
  context: ControllerContext,
  list: readonly ControllerDescriptor[] = controllers,
): ControllerHandle {
  const features = context.features ?? defaultFeatures;
  const handles = list
    .filter(({ needs }) => !needs || needs.some((one) => features.serves(one.group, one.version, one.resource)))
    .filter(({ when }) => !when || isAvailable(when, features))
    .map(({ start }) => start(context));
  return {
    async stop() {
      await Promise.all(handles.map((handle) => handle.stop()));
    },
  };
}
