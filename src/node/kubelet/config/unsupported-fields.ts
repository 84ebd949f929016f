import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';

interface Unsupported {
  /** Values that match Skiff's behaviour and so are accepted. "", 0, "0s" and empty collections always are. */
  readonly neutral: readonly unknown[];
  readonly reason: string;
  /** Reject the configuration instead of warning, because ignoring the field would break a guarantee to the user. */
  readonly isRefused: boolean;
}

const ignored = (reason: string, ...neutral: unknown[]): Unsupported => ({ reason, neutral, isRefused: false });
const refused = (reason: string, ...neutral: unknown[]): Unsupported => ({ reason, neutral, isRefused: true });

const NO_NUMA = 'Skiff does not align resources to NUMA nodes';
const ALWAYS_AUTHORIZED = 'the kubelet API always authenticates and authorizes through the API server';
const OWN_CERTIFICATES = 'the node requests its certificates from the cluster and rotates them';
const FIXED_KEYS = "the node's own keys are always ECDSA-P256";
const FIXED_CACHE = 'tokens are cached for 2m, allowed requests for 5m and denied ones for 30s';
const NO_RATE_LIMIT = 'Skiff has no such rate limit';
const NO_IPTABLES = 'Skiff uses nftables';
const LOG_FLAG = 'the agent logs JSON lines at its --log-level';
const NO_MEMORY_QOS = 'Skiff sets neither memory.high nor memory.min';
const NO_MOVING = 'Skiff moves no processes between cgroups';

/** The remaining fields of KubeletConfiguration v1beta1, by path. */
export const unsupportedFields: Readonly<Record<string, Unsupported>> = {
  topologyManagerPolicy: refused(NO_NUMA, 'none'),
  topologyManagerScope: ignored(NO_NUMA, 'container'),
  topologyManagerPolicyOptions: refused(NO_NUMA),
  memoryManagerPolicy: refused(NO_NUMA, 'None', 'none'),
  reservedMemory: refused(NO_NUMA),
  qosReserved: refused('Skiff does not reserve memory per QoS class'),
  cgroupsPerQOS: refused('pods always run in QoS cgroups', true),
  cpuCFSQuotaPeriod: refused('the period is always 100ms', '100ms'),
  enableServer: refused('the kubelet API is always served; see enableDebuggingHandlers', true),
  readOnlyPort: refused(ALWAYS_AUTHORIZED),
  'authentication.anonymous.enabled': refused(ALWAYS_AUTHORIZED, false),
  'authentication.webhook.enabled': refused(ALWAYS_AUTHORIZED, true),
  'authorization.mode': refused(ALWAYS_AUTHORIZED, 'Webhook'),
  tlsCertFile: refused(OWN_CERTIFICATES),
  tlsPrivateKeyFile: refused(OWN_CERTIFICATES),
  clientCertificateKeyAlgorithm: refused(FIXED_KEYS, 'ECDSA-P256'),
  serverCertificateKeyAlgorithm: refused(FIXED_KEYS, 'ECDSA-P256'),
  tlsCurvePreferences: refused("Skiff uses OpenSSL's default groups"),
  imageServiceEndpoint: refused('images are served by containerRuntimeEndpoint'),
  enableControllerAttachDetach: refused('volumes are always attached by the controller', true),
  runOnce: refused('Kubernetes has removed this mode', false),
  podCIDR: refused("the control plane assigns the node's pod CIDR"),

  'authentication.x509.clientCAFile': ignored("client certificates are verified with the cluster's CA"),
  'authentication.webhook.cacheTTL': ignored(FIXED_CACHE, '2m', '2m0s'),
  'authorization.webhook.cacheAuthorizedTTL': ignored(FIXED_CACHE, '5m', '5m0s'),
  'authorization.webhook.cacheUnauthorizedTTL': ignored(FIXED_CACHE, '30s'),
  rotateCertificates: ignored(OWN_CERTIFICATES, true),
  serverTLSBootstrap: ignored(OWN_CERTIFICATES, true),
  podLogsDir: ignored('logs are in the data directory, where hostPath /var/log/pods leads', '/var/log/pods'),
  cgroupRoot: ignored('each cluster has a cgroup root of its own', '/'),
  kubeletCgroups: ignored(NO_MOVING),
  systemCgroups: ignored(NO_MOVING),
  syncFrequency: ignored('pods and their volumes are synced on change', '1m', '1m0s'),
  configMapAndSecretChangeDetectionStrategy: ignored('ConfigMaps and Secrets are always watched', 'Watch'),
  volumeStatsAggPeriod: ignored('volume statistics have a fixed period', '1m', '1m0s'),
  volumePluginDir: ignored('Skiff has no FlexVolume support', '/usr/libexec/kubernetes/kubelet-plugins/volume/exec/'),
  runtimeRequestTimeout: ignored('runtime requests time out after 2m, and pulls after 1h', '2m', '2m0s'),
  registryPullQPS: ignored(`${NO_RATE_LIMIT}; see maxParallelImagePulls`),
  registryBurst: ignored(`${NO_RATE_LIMIT}; see maxParallelImagePulls`),
  eventRecordQPS: ignored(NO_RATE_LIMIT),
  eventBurst: ignored(NO_RATE_LIMIT),
  kubeAPIQPS: ignored(NO_RATE_LIMIT),
  kubeAPIBurst: ignored(NO_RATE_LIMIT),
  contentType: ignored('the agent chooses its encoding itself'),
  maxOpenFiles: ignored("the agent uses its process's hard limit"),
  containerLogMaxWorkers: ignored('logs are rotated one at a time', 1),
  kernelMemcgNotification: ignored('memory is checked every 10s', false),
  memoryThrottlingFactor: ignored(NO_MEMORY_QOS),
  memoryReservationPolicy: ignored(NO_MEMORY_QOS, 'None'),
  hairpinMode: ignored('pods can always reach themselves through a Service', 'promiscuous-bridge', 'hairpin-veth'),
  makeIPTablesUtilChains: ignored(NO_IPTABLES, false),
  iptablesMasqueradeBit: ignored(NO_IPTABLES, 14),
  iptablesDropBit: ignored(NO_IPTABLES, 15),
  enableContentionProfiling: ignored('Skiff serves only CPU profiles', false),
  enableDebugFlagsHandler: ignored(LOG_FLAG, false),
  enableSystemLogQuery: ignored('/logs serves files, and does not query the journal', false),
  showHiddenMetricsForVersion: ignored('Skiff has no hidden metrics'),
  'logging.format': ignored(LOG_FLAG, 'json'),
  'logging.verbosity': ignored(LOG_FLAG),
  'logging.vmodule': ignored(LOG_FLAG),
  'logging.flushFrequency': ignored(LOG_FLAG),
  'logging.options': ignored(LOG_FLAG),
};

export const isZero = (value: unknown): boolean => [null, undefined, '', 0, '0s'].some((zero) => zero === value);

const isEmpty = (value: unknown): boolean =>
  isZero(value) || value === '0' || (typeof value === 'object' && Object.values(value ?? {}).every(isEmpty));

export interface Findings {
  readonly errors: string[];
  readonly warnings: string[];
}

/** Checks a field that is not in `settings`. Messages quote no values, since a misplaced one may be secret. */
export function checkUnsupported(path: string, value: unknown, findings: Findings): void {
  const field = Object.hasOwn(unsupportedFields, path) ? unsupportedFields[path] : undefined;
  if (field) {
    if (isEmpty(value) || field.neutral.includes(value)) return;
    const remedy = field.neutral.length > 0 ? `Set it to ${field.neutral[0]}` : 'Remove it';
    if (field.isRefused) findings.errors.push(`${path} is not supported: ${field.reason}. ${remedy}`);
    else findings.warnings.push(`${path} has no effect: ${field.reason}`);
  } else if (!Object.keys(unsupportedFields).some((known) => known.startsWith(`${path}.`))) {
    findings.errors.push(`unknown field ${quote(path)}`);
  } else if (isJsonObject(value)) {
    for (const [name, inner] of Object.entries(value)) checkUnsupported(`${path}.${name}`, inner, findings);
  } else if (value !== null) {
    findings.errors.push(`${path} must be a mapping`);
  }
}
