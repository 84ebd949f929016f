import type { VersionAndGates } from '../../../kube/api/feature-gates.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { RemoteWebhook } from '../../../kube/component-base/webhook/remote-webhook.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Registry } from '../../../lib/metrics.ts';
import type { AdmissionReaders } from '../admission/readers.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';
import type { ResourceTable } from '../interfaces/core.ts';
import { alwaysAdmit, alwaysDeny } from './always.ts';
import { alwaysPullImages } from './always-pull-images.ts';
import { limitPodHardAntiAffinityTopology } from './anti-affinity.ts';
import {
  certificateApproval,
  certificateSigning,
  certificateSubjectRestriction,
  clusterTrustBundleAttest,
} from './certificates.ts';
import { defaultIngressClass } from './default-ingress-class.ts';
import { defaultTolerationSeconds } from './default-toleration-seconds.ts';
import { denyServiceExternalIPs } from './deny-service-external-ips.ts';
import { eventRateLimit } from './event-rate-limit.ts';
import { extendedResourceToleration } from './extended-resource-toleration.ts';
import { federationRights } from './federation-rights.ts';
import type { AdmissionSettings } from './flags.ts';
import { imagePolicyWebhook } from './image-policy.ts';
import { limitRanger } from './limit-ranger.ts';
import { loadBalancerProtection } from './load-balancer.ts';
import { localPathProtection } from './local-path.ts';
import { allOrderedPlugins, type PluginName } from './names.ts';
import { namespaceAutoProvision, namespaceExists } from './namespace-existence.ts';
import { namespaceLifecycle } from './namespace-lifecycle.ts';
import { nodeClientKeyProtection } from './node-client-key.ts';
import { nodeDeclaredFeatureValidator } from './node-declared-features.ts';
import { portGrantValidation } from './node-ports.ts';
import { nodeRestriction } from './node-restriction/node-restriction.ts';
import { ownerReferencesPermissionEnforcement } from './owner-references.ts';
import { podGroupProtection, podGroupWorkloadExists } from './pod-groups.ts';
import { podNodeSelector } from './pod-node-selector.ts';
import { podResizeValidator } from './pod-resize.ts';
import { PodSecurityMetrics } from './pod-security/metrics.ts';
import { podSecurity } from './pod-security/pod-security.ts';
import { podTolerationRestriction } from './pod-toleration-restriction.ts';
import { podTopologyLabels } from './pod-topology-labels.ts';
import { priority } from './priority.ts';
import { type QuotaWriter, resourceQuota } from './quota/resource-quota.ts';
import { runtimeClass } from './runtime-class.ts';
import { type ServiceAccountPluginOptions, serviceAccount } from './service-account.ts';
import { sharedCrdProtection } from './shared-crds.ts';
import { defaultStorageClass, persistentVolumeClaimResize, storageObjectInUseProtection } from './storage.ts';
import { taintNodesByCondition } from './taint-nodes-by-condition.ts';

export interface PluginDependencies {
  readonly readers: AdmissionReaders;
  readonly objects: ObjectReader;
  readonly settings: AdmissionSettings;
  readonly authorizer: Authorizer;
  readonly quotaWriter: QuotaWriter;
  readonly serviceAccount: ServiceAccountPluginOptions;
  readonly resources: () => ResourceTable | undefined;
  readonly makeNamespace: (name: string) => Promise<void>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly registry?: Registry;
  readonly features?: VersionAndGates;
  /** Plugins implemented in other folders. */
  readonly others: Readonly<Partial<Record<PluginName, () => AdmissionPlugin>>>;
  /** Checks that Kubernetes makes in its storage layer, between mutating and validating admission. */
  readonly beforeValidation: AdmissionPlugin;
}

/** Timeout of each ImageReview attempt, as in kube-apiserver. */
const REVIEW_MS = 30_000;

/**
 * Builds the enabled plugins in Kubernetes' order. JobValidation is a no-op: it concerns Jobs with PodGroups, which
 * v1.36 has only with the WorkloadWithJob feature gate.
 */
export function buildPlugins(parts: PluginDependencies): readonly AdmissionPlugin[] {
  const { readers, settings, authorizer, clock, random, others, features = defaultFeatures } = parts;
  const makers: Readonly<Partial<Record<PluginName, () => AdmissionPlugin>>> = {
    AlwaysAdmit: alwaysAdmit,
    NamespaceAutoProvision: () => namespaceAutoProvision(readers, parts.makeNamespace),
    NamespaceLifecycle: () => namespaceLifecycle(readers),
    NamespaceExists: () => namespaceExists(readers),
    LimitPodHardAntiAffinityTopology: limitPodHardAntiAffinityTopology,
    LimitRanger: () => limitRanger(readers, features.minor),
    ServiceAccount: () => serviceAccount(readers, parts.serviceAccount, features.minor),
    NodeRestriction: () => nodeRestriction({ readers, authorizer }),
    TaintNodesByCondition: taintNodesByCondition,
    AlwaysPullImages: alwaysPullImages,
    ImagePolicyWebhook: () => {
      const policy = settings.imagePolicy;
      if (!policy) throw new Error('ImagePolicyWebhook has no configuration');
      const { kubeconfig, retryBackoffMs: retryMs } = policy;
      const webhook = new RemoteWebhook(kubeconfig, { clock, random, timeoutMs: REVIEW_MS, retryMs });
      return imagePolicyWebhook({ settings: policy, clock, ask: (review) => webhook.post(review) });
    },
    PodSecurity: () =>
      podSecurity({
        readers,
        settings: settings.podSecurity,
        clock,
        minor: features.minor,
        metrics: new PodSecurityMetrics(parts.registry, features.minor),
      }),
    PodNodeSelector: () => podNodeSelector(readers, settings.nodeSelectors ?? {}),
    Priority: () => priority(readers),
    DefaultTolerationSeconds: () =>
      defaultTolerationSeconds(settings.notReadyTolerationSeconds, settings.unreachableTolerationSeconds),
    PodTolerationRestriction: () =>
      podTolerationRestriction(readers, settings.tolerationRestrictions ?? {}, features.minor),
    EventRateLimit: () => eventRateLimit(settings.eventLimits ?? [], clock),
    ExtendedResourceToleration: extendedResourceToleration,
    DefaultStorageClass: () => defaultStorageClass(readers),
    StorageObjectInUseProtection: storageObjectInUseProtection,
    OwnerReferencesPermissionEnforcement: () => ownerReferencesPermissionEnforcement(authorizer, parts.resources),
    PersistentVolumeClaimResize: () => persistentVolumeClaimResize(readers),
    RuntimeClass: () => runtimeClass(readers, features.minor),
    CertificateApproval: () => certificateApproval(authorizer),
    CertificateSigning: () => certificateSigning(authorizer),
    ClusterTrustBundleAttest: () => clusterTrustBundleAttest(authorizer),
    CertificateSubjectRestriction: certificateSubjectRestriction,
    DefaultIngressClass: () => defaultIngressClass(readers),
    DenyServiceExternalIPs: denyServiceExternalIPs,
    PodGroupProtection: podGroupProtection,
    PodGroupWorkloadExists: () => podGroupWorkloadExists(readers),
    ...(features.gates.has('PodTopologyLabelsAdmission') && { PodTopologyLabels: () => podTopologyLabels(readers) }),
    ...(features.gates.has('NodeDeclaredFeatures') && {
      NodeDeclaredFeatureValidator: () => nodeDeclaredFeatureValidator(readers),
    }),
    ...(features.minor >= 36 && { PodResizeValidator: () => podResizeValidator(readers, features.minor) }),
    ResourceQuota: () => resourceQuota(readers, parts.quotaWriter, settings.limitedResources),
    AlwaysDeny: alwaysDeny,
    ...others,
  };
  const validating = allOrderedPlugins.indexOf('ValidatingAdmissionPolicy');
  const made = (names: readonly PluginName[]) =>
    names.filter((name) => settings.plugins.has(name)).flatMap((name) => makers[name]?.() ?? []);
  return [
    ...made(allOrderedPlugins.slice(0, validating)),
    parts.beforeValidation,
    // Plugins that protect Skiff's own components. They cannot be disabled.
    localPathProtection(readers, authorizer),
    nodeClientKeyProtection(authorizer),
    loadBalancerProtection(),
    portGrantValidation(),
    sharedCrdProtection(parts.objects),
    federationRights(authorizer, parts.resources),
    ...made(allOrderedPlugins.slice(validating)),
  ];
}
