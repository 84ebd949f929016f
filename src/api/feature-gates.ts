/**
 * The feature gates of v1.36.
 * https://kubernetes.io/docs/reference/command-line-tools-reference/feature-gates/
 */
import { parseBool } from '../schema/errors/go-type-names.ts';
import { quote } from '../schema/messages/quote.ts';

/** The gates that Skiff implements. */
const supported = ['GenericWorkload', 'GangScheduling', 'MaxUnavailableStatefulSet', 'StorageVersionMigrator'] as const;

export type FeatureGate = (typeof supported)[number];

/** The gates that are on. */
export type FeatureGates = ReadonlySet<FeatureGate>;

export const noGates: FeatureGates = new Set();
export const allGates: FeatureGates = new Set(supported);

/** Each gate requires the one that it maps to. */
const dependencies: Partial<Record<FeatureGate, FeatureGate>> = { GangScheduling: 'GenericWorkload' };

const alpha = words(`
  APIServingWithRoutine AllowUnsafeMalformedObjectDeletion CBORServingAndStorage CPUManagerPolicyAlphaOptions
  CRIListStreaming CSIVolumeHealth ClientsAllowCBOR ClientsPreferCBOR
  CloudControllerManagerWatchBasedRoutesReconciliation CloudControllerManagerWebhook ContainerStopSignals
  ControllerManagerReleaseLeaderElectionLockOnExit CrossNamespaceVolumeDataSource DRAListTypeAttributes
  DRANodeAllocatableResources DRAResourcePoolStatus DRAWorkloadResourceClaims EventedPLEG GangScheduling
  GenericWorkload HPAScaleToZero ImageVolumeWithDigest InPlacePodVerticalScalingExclusiveCPUs
  InPlacePodVerticalScalingExclusiveMemory KubeletInUserNamespace LoggingAlphaOptions
  ManifestBasedAdmissionControlConfig MemoryQoS MutablePVNodeAffinity NativeHistograms
  PersistentVolumeClaimUnusedSinceTime PodAndContainerStatsFromCRI PodLevelResourceManagers PodLogsQuerySplitStreams
  PodsAPI QOSReserved ReduceDefaultCrashLoopBackOffDecay RuntimeClassInImageCriApi ShardedListAndWatch
  StorageCapacityScoring StorageVersionAPI TaintTolerationComparisonOperators TopologyAwareWorkloadScheduling
  TopologyManagerPolicyAlphaOptions UserNamespacesHostNetworkSupport VolumeLimitScaling WindowsCPUAndMemoryAffinity
  WorkloadAwarePreemption WorkloadWithJob`);

const betaOff = words(`
  ClusterTrustBundle ClusterTrustBundleProjection ConcurrentWatchObjectDecode CoordinatedLeaderElection
  DRADeviceTaintRules LocalStorageCapacityIsolationFSQuotaMonitoring MaxUnavailableStatefulSet PodCertificateRequest
  SELinuxMount SchedulerAsyncAPICalls StorageVersionMigrator`);

const betaOn = words(`
  APIResponseCompression APIServerIdentity AllowParsingUserUIDFromCertAuth AtomicFIFO
  AuthorizePodWebsocketUpgradeCreatePermission CPUManagerPolicyBetaOptions CRDObservedGenerationTracking
  ClearingNominatedNodeNameAfterBinding ClientsAllowCARotation ClientsAllowTLSCacheGC ComponentFlagz ComponentStatusz
  ConstrainedImpersonation ContainerCheckpoint ContainerRestartRules ContextualLogging DRAConsumableCapacity
  DRADeviceBindingConditions DRADeviceTaints DRAExtendedResource DRAPartitionableDevices DRAResourceClaimDeviceStatus
  DRAResourceClaimGranularStatusAuthorization DRASchedulerFilterTimeout DeclarativeValidationBeta
  DeploymentReplicaSetTerminatingReplicas DetectCacheInconsistency EnvFiles ExtendWebSocketsToKubelet
  GracefulNodeShutdown GracefulNodeShutdownBasedOnPodPriority HPAConfigurableTolerance HostnameOverride
  InOrderInformersBatchProcess InPlacePodLevelResourcesVerticalScaling InPlacePodVerticalScalingInitContainers
  KubeletCrashLoopBackOffMax KubeletEnsureSecretPulledImages KubeletSeparateDiskGC
  KubeletServiceAccountTokenForCredentialProviders ListFromCacheSnapshot LoggingBetaOptions
  MatchLabelKeysInPodTopologySpread MatchLabelKeysInPodTopologySpreadSelectorMerge MutablePodResourcesForSuspendedJobs
  MutableSchedulingDirectivesForSuspendedJobs NodeDeclaredFeatures NominatedNodeNameForExpectation OpenAPIEnums
  OpportunisticBatching PLEGOnDemandRelist PodDeletionCost PodLevelResources PodReadyToStartContainersCondition
  PodTopologyLabelsAdmission PortForwardWebsockets PreventStaticPodAPIReferences RelaxedServiceNameValidation
  ReloadKubeletClientCAFile ReloadKubeletServerCertificateFile RemoteRequestHeaderUID ResourceHealthStatus
  ResourceHealthStatusMessage RestartAllContainersOnContainerExits RotateKubeletServerCertificate
  SchedulerAsyncPreemption SchedulerPopFromBackoffQ ServiceAccountNodeAudienceRestriction SizeBasedListCostEstimate
  StaleControllerConsistencyDaemonSet StaleControllerConsistencyJob StaleControllerConsistencyReplicaSet
  StaleControllerConsistencyStatefulSet StatefulSetSemanticRevisionComparison StorageVersionHash StrictIPCIDRValidation
  StructuredAuthenticationConfigurationEgressSelector StructuredAuthenticationConfigurationJWKSMetrics
  TokenRequestServiceAccountUIDValidation TopologyManagerPolicyBetaOptions TranslateStreamCloseWebsocketRequests
  UnauthenticatedHTTP2DOSMitigation UnknownVersionInteroperabilityProxy UnlockWhileProcessingFIFO
  WatchCacheInitializationPostStartHook WatchList WatchListClient WindowsGracefulNodeShutdown`);

/** GA gates, which scripts may still set. */
const general = words(`
  APIServerTracing AnonymousAuthConfigurableEndpoints AnyVolumeDataSource AuthorizeNodeWithSelectors
  AuthorizeWithSelectors BtreeWatchCache CPUManagerPolicyOptions CRDValidationRatcheting CSIMigrationPortworx
  ConsistentListFromCache DRAAdminAccess DRAPrioritizedList DisableAllocatorDualWrite DynamicResourceAllocation
  ExecProbeTimeout ExternalServiceAccountTokenSigner HonorPVReclaimPolicy ImageMaximumGCAge ImageVolume
  InPlacePodVerticalScaling JobBackoffLimitPerIndex JobManagedBy JobPodReplacementPolicy JobSuccessPolicy
  KubeletCgroupDriverFromCRI KubeletFineGrainedAuthz KubeletPSI KubeletPodResourcesDynamicResources
  KubeletPodResourcesGet KubeletTracing MatchLabelKeysInPodAffinity MultiCIDRServiceAllocator
  MutableCSINodeAllocatableCount MutatingAdmissionPolicy NFTablesProxyMode NodeInclusionPolicyInPodTopologySpread
  NodeLogQuery NodeSwap OrderedNamespaceDeletion PodLifecycleSleepAction PodLifecycleSleepActionAllowZero
  PodObservedGenerationTracking PreferSameTrafficDistribution ProcMountType RecoverVolumeExpansionFailure
  RecursiveReadOnlyMounts RelaxedDNSSearchValidation RelaxedEnvironmentVariableValidation
  ResilientWatchCacheInitialization SELinuxChangePolicy SELinuxMountReadWriteOncePod SchedulerQueueingHints
  SeparateTaintEvictionController ServiceAccountTokenNodeBinding ServiceTrafficDistribution SidecarContainers
  StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf StructuredAuthenticationConfiguration
  SupplementalGroupsPolicy SystemdWatchdog TopologyAwareHints TopologyManagerPolicyOptions
  UserNamespacesPodSecurityStandards UserNamespacesSupport VolumeAttributesClass WinDSR WinOverlay`);

const isOff = new Set([...alpha, ...betaOff]);
const isLocked = new Set(general);
const known = new Set([...isOff, ...betaOn, ...general]);

export interface FeatureGateSettings {
  readonly gates: FeatureGates;
  /** Non-default settings that have no effect in Skiff, for a warning. */
  readonly unsupported: readonly string[];
}

/**
 * Parses --feature-gates entries such as "GenericWorkload=true". Later entries override earlier ones. Throws with
 * Kubernetes' message for settings that its components reject.
 */
export function readFeatureGates(pairs: readonly string[]): FeatureGateSettings {
  const asked = new Map<string, boolean>();
  for (const pair of pairs) {
    const [name = '', value] = pair.split(/=(.*)/s);
    if (value === undefined) throw new Error(`missing bool value for ${pair}`);
    const on = parseBool(value.trim());
    if (on === undefined) {
      throw new Error(`invalid value of ${pair}, err: strconv.ParseBool: parsing ${quote(value)}: invalid syntax`);
    }
    // "kube" is the default component prefix.
    asked.set(name.trim().replace(/^kube:/, ''), on);
  }
  const takeAll = (name: string, gates: readonly string[]) => {
    const on = asked.get(name);
    asked.delete(name);
    for (const gate of gates) if (on !== undefined && !asked.has(gate)) asked.set(gate, on);
  };
  takeAll('AllAlpha', alpha);
  takeAll('AllBeta', [...betaOff, ...betaOn]);
  const gates = new Set<FeatureGate>();
  const unsupported: string[] = [];
  for (const [name, on] of asked) {
    if (!known.has(name)) throw new Error(`unrecognized feature gate: ${name}`);
    if (isLocked.has(name) && !on)
      throw new Error(`cannot set feature gate ${name} to false, feature is locked to true`);
    const gate = supported.find((one) => one === name);
    if (gate && on) gates.add(gate);
    if (!gate && on === isOff.has(name)) unsupported.push(`${name}=${on}`);
  }
  for (const gate of gates) {
    const needed = dependencies[gate];
    if (needed && !gates.has(needed)) {
      throw new Error(`${gate} is enabled, but depends on features that are disabled: [${needed}]`);
    }
  }
  return { gates, unsupported };
}

function words(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}
