/**
 * The fields that OpenAPI marks as required from 1.37 or 1.38, or no longer does. Validation is the same. They are not
 * in the type model, where `required` also shapes the published TypeScript types.
 */
import type { Field, ObjectSchema } from '../../../kube/schema/model.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';

const changes: readonly (readonly [since: Minor, isRequired: boolean, fields: string])[] = [
  [
    37,
    true,
    `apps/v1.ControllerRevision.data apps/v1.DaemonSet.spec apps/v1.Deployment.spec apps/v1.ReplicaSet.spec
    apps/v1.StatefulSet.spec flowcontrol/v1.FlowSchema.spec flowcontrol/v1.FlowSchemaCondition.type
    flowcontrol/v1.LimitedPriorityLevelConfiguration.limitResponse flowcontrol/v1.PriorityLevelConfiguration.spec
    flowcontrol/v1.PriorityLevelConfigurationCondition.type`,
  ],
  [
    37,
    false,
    `apps/v1.ControllerRevision.revision apps/v1.DaemonSetCondition.status apps/v1.DaemonSetCondition.type
    apps/v1.DeploymentCondition.status apps/v1.DeploymentCondition.type apps/v1.ReplicaSetCondition.status
    apps/v1.ReplicaSetCondition.type apps/v1.StatefulSetCondition.status apps/v1.StatefulSetCondition.type
    resource/v1.DeviceClass.spec resource/v1.ResourceClaim.spec resource/v1.ResourceClaimTemplate.spec
    resource/v1.ResourceClaimTemplateSpec.spec`,
  ],
  [
    38,
    true,
    `admissionregistration/v1.ParamRef.parameterNotFoundAction authorization/v1.SelfSubjectRulesReviewSpec.namespace
    batch/v1.Job.spec batch/v1.JobTemplateSpec.spec certificates/v1.CertificateSigningRequestSpec.usages
    core/v1.EphemeralVolumeSource.volumeClaimTemplate core/v1.ScaleIOPersistentVolumeSource.volumeName
    core/v1.ScaleIOVolumeSource.volumeName core/v1.StorageOSPersistentVolumeSource.volumeName
    core/v1.StorageOSVolumeSource.volumeName core/v1.VolumeNodeAffinity.required events/v1.Event.action
    events/v1.Event.reason events/v1.Event.reportingController events/v1.Event.reportingInstance
    events/v1.Event.type networking/v1.IngressClass.spec networking/v1.IngressClassSpec.controller
    storage/v1.VolumeAttributesClass.parameters storagemigration/v1.StorageVersionMigration.spec`,
  ],
  [
    38,
    false,
    `authorization/v1.NonResourceRule.verbs authorization/v1.ResourceRule.verbs
    authorization/v1.SubjectAccessReviewStatus.allowed authorization/v1.SubjectRulesReviewStatus.incomplete
    authorization/v1.SubjectRulesReviewStatus.nonResourceRules
    authorization/v1.SubjectRulesReviewStatus.resourceRules
    autoscaling/v1.HorizontalPodAutoscalerStatus.currentReplicas
    autoscaling/v1.HorizontalPodAutoscalerStatus.desiredReplicas
    autoscaling/v2.ContainerResourceMetricStatus.container autoscaling/v2.ContainerResourceMetricStatus.current
    autoscaling/v2.ContainerResourceMetricStatus.name autoscaling/v2.ExternalMetricStatus.current
    autoscaling/v2.ExternalMetricStatus.metric autoscaling/v2.HorizontalPodAutoscalerCondition.status
    autoscaling/v2.HorizontalPodAutoscalerCondition.type
    autoscaling/v2.HorizontalPodAutoscalerStatus.desiredReplicas autoscaling/v2.MetricStatus.type
    autoscaling/v2.ObjectMetricStatus.current autoscaling/v2.ObjectMetricStatus.describedObject
    autoscaling/v2.ObjectMetricStatus.metric autoscaling/v2.PodsMetricStatus.current
    autoscaling/v2.PodsMetricStatus.metric autoscaling/v2.ResourceMetricStatus.current
    autoscaling/v2.ResourceMetricStatus.name batch/v1.JobCondition.status batch/v1.JobCondition.type
    batch/v1.PodFailurePolicy.rules core/v1.ISCSIPersistentVolumeSource.lun core/v1.ISCSIVolumeSource.lun
    core/v1.ModifyVolumeStatus.status core/v1.ScaleIOPersistentVolumeSource.secretRef
    core/v1.ScaleIOVolumeSource.secretRef networking/v1.IngressPortStatus.port
    networking/v1.IngressPortStatus.protocol storage/v1.CSIDriver.spec storage/v1.CSINode.spec
    storage/v1.CSINodeSpec.drivers storage/v1.TokenRequest.audience storage/v1.VolumeAttachmentStatus.attached
    meta/v1.Condition.message
    resource/v1.CounterRequirement.value`,
  ],
];

let byField: ReadonlyMap<string, { readonly since: Minor; readonly isRequired: boolean }> | undefined;

export function isRequired({ name, minor = baselineMinor }: ObjectSchema, field: Field): boolean {
  if (minor < 37) return field.required;
  byField ??= new Map(
    changes.flatMap(([since, isRequired, fields]) =>
      fields.split(/\s+/).map((one) => [one, { since, isRequired }] as const),
    ),
  );
  const change = byField.get(`${name}.${field.name}`);
  return change && minor >= change.since ? change.isRequired : field.required;
}
