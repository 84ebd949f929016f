/** `kubectl explain` text of apps/v1. */
export const appsV1Docs = `
ControllerRevision: A snapshot of a DaemonSet or StatefulSet template, kept for rollbacks.
  data: The state.
  revision: Its number; higher is newer.
DaemonSet: Runs one pod on each eligible node.
DaemonSetCondition: A condition of a DaemonSet.
DaemonSetSpec: Desired state of a DaemonSet.
  selector: Labels of its pods; those of the template must match.
  template: Pod template. Its node selector, affinity and tolerations decide the eligible nodes.
  updateStrategy: How pods are replaced when the template changes.
  minReadySeconds: Seconds a pod must be ready to be available.
  revisionHistoryLimit: Number of old revisions kept for rollback; 10 by default.
DaemonSetStatus: Observed state of a DaemonSet.
  currentNumberScheduled: Eligible nodes that run the pod.
  numberMisscheduled: Ineligible nodes that run the pod.
  desiredNumberScheduled: Eligible nodes.
  numberReady: Nodes whose pod is ready.
  updatedNumberScheduled: Nodes whose pod is of the newest template.
  numberAvailable: Nodes whose pod has been ready for minReadySeconds.
  numberUnavailable: Eligible nodes without an available pod.
  collisionCount: Number of hash collisions in revision names.
DaemonSetUpdateStrategy: How pods of a DaemonSet are replaced.
  type: RollingUpdate (the default), or OnDelete, which leaves it to you.
  rollingUpdate: Rolling update settings.
Deployment: Runs replicas of a pod through ReplicaSets, with rolling updates and rollbacks.
DeploymentCondition: A condition of a Deployment.
  type: Available, Progressing or ReplicaFailure.
DeploymentSchedulingConfiguration: How the pods of a Deployment are scheduled as a group.
  schedulingPolicy: Whether the pods are placed one by one or all at once.
  schedulingConstraints: Where the group may be placed.
  disruptionMode: Whether the pods are preempted one by one or together.
  resourceClaims: ResourceClaims that the pods share.
DeploymentSpec: Desired state of a Deployment.
  replicas: Desired number of pods; 1 by default.
  selector: Labels of its pods; those of the template must match. Immutable.
  template: Pod template.
  strategy: How pods are replaced when the template changes.
  minReadySeconds: Seconds a pod must be ready to be available.
  revisionHistoryLimit: Number of old revisions kept for rollback; 10 by default.
  paused: If true, template changes do not start a rollout.
  progressDeadlineSeconds: Seconds without progress before the rollout is reported as failed; 600 by default.
  scheduling: Schedules the pods as a group.
DeploymentStatus: Observed state of a Deployment.
  replicas: Pods that are not terminating.
  updatedReplicas: Pods of the newest template.
  readyReplicas: Pods that are ready.
  availableReplicas: Pods that have been ready for minReadySeconds.
  unavailableReplicas: How many more must become available.
  terminatingReplicas: Terminating pods.
  collisionCount: Number of hash collisions in ReplicaSet names.
DeploymentStrategy: How pods of a Deployment are replaced.
  type: RollingUpdate (the default), or Recreate, which stops all before it starts any.
  rollingUpdate: Rolling update settings.
ReplicaSet: Keeps a number of identical pods running. Usually managed by a Deployment.
ReplicaSetCondition: A condition of a ReplicaSet.
ReplicaSetSpec: Pod template and replica count.
  replicas: Desired number of pods; 1 by default.
  minReadySeconds: Seconds a pod must be ready to be available.
  selector: Labels of its pods; those of the template must match. Immutable.
  template: Pod template.
ReplicaSetStatus: Observed replica counts.
  replicas: All that are not being stopped.
  fullyLabeledReplicas: Pods with all labels of the template.
  readyReplicas: Pods that are ready.
  availableReplicas: Pods that have been ready for minReadySeconds.
  terminatingReplicas: Terminating pods.
RollingUpdateDaemonSet: Rolling update settings of a DaemonSet.
  maxUnavailable: Number or percentage of nodes that may lack an available pod; 1 by default.
  maxSurge: How many nodes may have the old pod and the new one, a number or a percentage; 0 by default.
RollingUpdateDeployment: Rolling update settings of a Deployment.
  maxUnavailable: Number or percentage of replicas that may be unavailable; 25% by default.
  maxSurge: Number or percentage of extra pods allowed above replicas; 25% by default.
RollingUpdateStatefulSetStrategy: Which pods are replaced, and how many at a time.
  partition: Only pods from this number on.
  maxUnavailable: How many may be missing, a number or a percentage; 1 by default.
StatefulSet: Runs pods with stable names, ordinals and storage.
StatefulSetCondition: A condition of a StatefulSet.
StatefulSetOrdinals: The pods' numbers.
  start: The first; 0 by default.
StatefulSetPersistentVolumeClaimRetentionPolicy: Whether claims created from volumeClaimTemplates are deleted.
  whenDeleted: On deletion of the StatefulSet: Retain (the default) or Delete.
  whenScaled: On scale-down: Retain (the default) or Delete.
StatefulSetSpec: Desired state of a StatefulSet.
  replicas: Desired number of pods; 1 by default.
  selector: Labels of its pods; those of the template must match. Immutable.
  template: Pod template. Pods are named NAME-ORDINAL.
  volumeClaimTemplates: Claims to be made for each pod.
  serviceName: Headless Service that gives the pods names in DNS.
  podManagementPolicy: OrderedReady (the default) goes one by one, Parallel does not wait.
  updateStrategy: How pods are replaced when the template changes.
  revisionHistoryLimit: Number of old revisions kept for rollback; 10 by default.
  minReadySeconds: Seconds a pod must be ready to be available.
  persistentVolumeClaimRetentionPolicy: What becomes of the claims.
  ordinals: The pods' numbers.
StatefulSetStatus: Observed state of a StatefulSet.
  replicas: Total number of pods.
  readyReplicas: Pods that are ready.
  currentReplicas: Pods of currentRevision.
  updatedReplicas: Pods of updateRevision.
  currentRevision: ControllerRevision that pods are updated from.
  updateRevision: ControllerRevision that pods are updated to.
  collisionCount: Number of hash collisions in revision names.
  availableReplicas: Pods that have been ready for minReadySeconds.
StatefulSetUpdateStrategy: How pods of a StatefulSet are replaced.
  type: RollingUpdate (the default), or OnDelete, which leaves it to you. From 1.38, Recreate deletes all old pods first.
  rollingUpdate: Which, and how many at a time.
`;
