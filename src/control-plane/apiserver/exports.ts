// What other components may import from control-plane/apiserver.
export { type AdmissionFlags, type AdmissionSettings, readAdmissionFlags } from './admission-plugins/flags.ts';
export { allOrderedPlugins, defaultOnPlugins } from './admission-plugins/names.ts';
export { referencedResources } from './admission-plugins/node-restriction/mirror-pods.ts';
export { Aggregator, type RemoteVersion } from './aggregation/aggregator.ts';
export { syncAuthenticationConfig } from './aggregation/authentication-config.ts';
export { registerCustomApiServices } from './aggregation/custom-api-services.ts';
export { RemoteError } from './aggregation/remote-server.ts';
export { denialAnnotations } from './audit/denial-log.ts';
export { type AuditFlags, createAuditor, openDenialLog } from './audit/flags.ts';
export type { Authenticate } from './authentication/authenticator.ts';
export { ClientTrust, type ClientTrustFlags } from './authentication/client-trust.ts';
export { type AuthenticationFlags, readAuthenticationFlags } from './authentication/flags.ts';
export type { Revocation } from './authentication/revocation.ts';
export type { RevokedNode } from './authentication/revoked-nodes.ts';
export { pemBlocks, type ServiceAccountTokens } from './authentication/service-account-tokens.ts';
export type { AuthenticationSettings, ServiceAccountSettings } from './authentication/settings.ts';
export type { AuthorizationSettings } from './authorization/authorization.ts';
export { type AuthorizationFlags, authorizationOfModes, readAuthorizationFlags } from './authorization/flags.ts';
export { ensureDefaultServiceCidr } from './bootstrap/default-service-cidr.ts';
export { ensureBootstrap } from './bootstrap/ensure.ts';
export { fillStore } from './bootstrap/fill-store.ts';
export { syncFlowControl } from './bootstrap/flow-control.ts';
export { seedDefaults } from './bootstrap/seed.ts';
export { Entry } from './cache/entry.ts';
export type { CachedObjects, ObjectReader } from './cache/object-reader.ts';
export { componentStatuses } from './component-statuses.ts';
export { CrdController } from './custom/crd-controller.ts';
export { webhookConversion } from './custom/webhook-conversion.ts';
export {
  decodeKey,
  type EncryptionConfiguration,
  encryptionConfigurationKind,
  type ProviderConfiguration,
  parseGroupResource,
} from './encryption/config.ts';
export { EncryptedStore } from './encryption/encrypted-store.ts';
export type { Encryption } from './encryption/encryption.ts';
export type { EncryptionFlags } from './encryption/flags.ts';
export { ENCRYPTED, hasPrefix, identity, type Provider, providerChain } from './encryption/provider.ts';
export type { Fairness, FairnessOptions } from './flowcontrol/fairness.ts';
export { createConnector } from './http/connect/connector.ts';
export { Discovery } from './http/discovery.ts';
export { patchType } from './http/encoding/bodies.ts';
export { yamlText } from './http/encoding/yaml-text.ts';
export type { HealthCheck } from './http/health.ts';
export { type LimitFlags, readLimitFlags } from './http/limit-flags.ts';
export { authorize } from './http/request/authorize.ts';
export type { PathHandler } from './http/request/path-router.ts';
export { Request } from './http/request/request.ts';
export { createHttpServer, type HttpServerOptions } from './http/server.ts';
export { readServingFlags, ServingFiles, type ServingFlags } from './http/serving-flags.ts';
export { parseRequestInfo } from './http/transport/request-info.ts';
export { versionInfo } from './http/version.ts';
export { InFlightMemory } from './in-flight/budget.ts';
export { tenantOf } from './in-flight/tenant.ts';
export { createInProcessClient } from './in-process-client.ts';
export type { Authorizer, AuthorizerAttributes } from './interfaces/authorizer.ts';
export type {
  ApiCore,
  Body,
  CoreWatch,
  CoreWatchSink,
  DeleteParameters,
  ListParameters,
  RequestContext,
  ServedResource,
  Stored,
  StoredList,
  Target,
  WatchEventType,
  WatchParameters,
  WriteParameters,
} from './interfaces/core.ts';
export { deniedBy } from './interfaces/denial.ts';
export { checkStoredObjects } from './kube-storage/check.ts';
export { KubeStorage } from './kube-storage/kube-storage.ts';
export type { Loss } from './kube-storage/version-losses.ts';
export { meterAuthenticate, meterAuthorizer } from './metrics/access.ts';
export { meterInProcessRequests } from './metrics/in-process-requests.ts';
export { MeteredStore } from './metrics/metered-store.ts';
export { type GrowthGuard, GrowthReserve, growthOf, isEssential } from './registry/growth.ts';
export { NodePortRepair } from './registry/services/node-port-repair.ts';
export { groupResourceOf } from './registry/write.ts';
export { meteredResources } from './resource-metrics.ts';
export { buildResourceTable } from './resources/resource-table.ts';
export { limitAnonymousAccess } from './security/anonymous-access.ts';
export { createSecurity } from './security.ts';
export { type ServerAddress, ServerAddresses } from './server-addresses.ts';
export { type Core, createCore } from './server-core.ts';
export { modelHash, withStoredDefaults } from './stored-defaults.ts';
export { allowedBytes, mayUseSlack, type NamespaceSize, smallBytes } from './stored-memory/namespace-sizes.ts';
export type { StoredMemory } from './stored-memory/stored-memory.ts';
export { setPodDefaults } from './strategies/core/pod-defaults.ts';
export { strategies } from './strategies/index.ts';
export { historyResources } from './usage-history.ts';
export { validatePod } from './validation/pods/pod.ts';
export { serviceResolver } from './webhooks/services.ts';

export const loadApiserverEncryption = () => import('./encryption/encryption.ts');
export const loadApiserverVersionLosses = () => import('./kube-storage/version-losses.ts');
export const loadStoredDecoder = () => import('./kube-storage/check.ts');
export const loadFairness = () => import('./flowcontrol/start.ts');
