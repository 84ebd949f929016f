import { isIP } from 'node:net';
import { isAbsolute } from 'node:path';
import type { Taint } from '../../../kube/api/core/v1.gen.ts';
import {
  dns1123SubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../../../kube/api/machinery/names.ts';
import { parseCipherSuites, parseTlsVersion } from '../../../kube/component-base/http/tls-names.ts';
import {
  type TracingConfiguration,
  tracingFields,
  tracingProblem,
} from '../../../kube/component-base/tracing/configuration.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { quantityNumber } from '../../../kube/schema/scalars/quantity.ts';
import { parseCpuSet } from './cpu-set.ts';
import {
  among,
  bool,
  duration,
  firstProblem,
  integer,
  keepingZero,
  milliseconds,
  nested,
  oneOf,
  type Setting,
  scalarText,
  stringMap,
  strings,
  text,
  type Values,
} from './setting.ts';
import { defaultSysctlsProblem } from './sysctl-names.ts';

export const evictionSignals = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'imagefs.available',
  'imagefs.inodesFree',
  'containerfs.available',
  'containerfs.inodesFree',
  'pid.available',
] as const;

/** Disk space has a lower threshold than in Kubernetes, because laptops and CI machines are fuller than servers. */
const defaultEvictionHard = {
  'memory.available': '100Mi',
  'nodefs.available': '5%',
  'nodefs.inodesFree': '5%',
  'imagefs.available': '5%',
  'imagefs.inodesFree': '5%',
};

const address = (value: string) => (isIP(value) ? undefined : `${quote(value)} is not an IP address`);
const absolute = (value: string) => (isAbsolute(value) ? undefined : `${quote(value)} is not an absolute path`);

function quantity(value: string): string | undefined {
  try {
    return quantityNumber(value) < 0 ? `${quote(value)} is negative` : undefined;
  } catch {
    return `${quote(value)} is not a quantity, such as 500m or 1Gi`;
  }
}

function threshold(value: string): string | undefined {
  if (!value.endsWith('%')) return quantity(value);
  const isValid = /^\d+(\.\d+)?%$/.test(value) && Number.parseFloat(value) <= 100;
  return isValid ? undefined : `${quote(value)} is not a percentage from 0% to 100%`;
}

const reservation = stringMap(['cpu', 'memory', 'ephemeral-storage', 'pid'], quantity);

const taints: Setting<readonly Taint[]> = {
  schema: { list: 'core/v1.Taint' },
  default: [],
  check: (all) =>
    firstProblem(all, (taint) => {
      const { key = '', value = '', effect = '' } = taint;
      const isRepeated = all.find((other) => other.key === key && other.effect === effect) !== taint;
      const problem =
        qualifiedNameProblems(key)[0] ??
        labelValueProblems(value)[0] ??
        among(['NoSchedule', 'PreferNoSchedule', 'NoExecute'])(effect) ??
        (isRepeated ? 'given twice' : undefined);
      return problem && `taint ${quote(key)}: ${problem}`;
    }),
};

const gracePeriodsByPriority: Setting<
  readonly { readonly priority: number; readonly shutdownGracePeriodSeconds: number }[]
> = {
  schema: { list: 'ShutdownGracePeriodByPodPriority' },
  types: {
    ShutdownGracePeriodByPodPriority: {
      priority: { type: 'int32', always: true },
      shutdownGracePeriodSeconds: { type: 'int64', always: true },
    },
  },
  default: [],
};

const headers: Setting<Readonly<Record<string, unknown>>> = {
  schema: { map: 'JSON' },
  default: {},
  check: (all) =>
    firstProblem(Object.entries(all), ([name, values]) =>
      Array.isArray(values) && values.every((value) => typeof value === 'string')
        ? undefined
        : `${quote(name)} must be a list of strings`,
    ),
};

const featureGates: Setting<Readonly<Record<string, boolean>>> = { schema: { map: 'bool' }, default: {} };

/** An empty one also turns tracing on, for the requests of callers that sample. */
const tracing: Setting<TracingConfiguration | undefined> = {
  schema: { type: 'TracingConfiguration' },
  types: { TracingConfiguration: tracingFields },
  default: undefined,
  keepsZero: true,
  check: (given) => given && tracingProblem(given),
};

const SECOND = 1_000;
const YEARS = 100 * 365 * 86_400 * SECOND;

/**
 * The fields of KubeletConfiguration v1beta1 that Skiff implements, with Skiff's defaults. All others are in
 * unsupported-fields.ts. https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/
 */
export const settings = {
  // Node
  maxPods: integer(110),
  podsPerCore: integer(0),
  registerNode: bool(true),
  registerWithTaints: taints,
  providerID: text(),
  nodeStatusUpdateFrequency: duration('5s', SECOND),
  nodeStatusReportFrequency: duration('5m0s', SECOND),
  nodeLeaseDurationSeconds: integer(40, 1),
  nodeStatusMaxImages: keepingZero(integer(50, -1)),
  oomScoreAdj: keepingZero(integer(-999, -1000, 1000)),
  failSwapOn: bool(false),
  failCgroupV1: bool(false),
  protectKernelDefaults: bool(false),
  featureGates,
  shutdownGracePeriod: duration('0s'),
  shutdownGracePeriodCriticalPods: duration('0s'),
  shutdownGracePeriodByPodPriority: gracePeriodsByPriority,

  // Server
  address: text('', address),
  port: integer(0, 1, 65_535),
  healthzBindAddress: text('127.0.0.1', address),
  healthzPort: integer(0, 1, 65_535),
  tlsMinVersion: text('VersionTLS12', (name) => void parseTlsVersion(name)),
  tlsCipherSuites: { ...strings(), check: (names: readonly string[]) => void parseCipherSuites(names) },
  enableDebuggingHandlers: bool(true),
  enableSystemLogHandler: bool(true),
  enableProfilingHandler: bool(true),
  tracing,
  streamingConnectionIdleTimeout: duration('4h0m0s', SECOND),

  // Static pods
  staticPodPath: text(),
  fileCheckFrequency: duration('20s', SECOND),
  staticPodURL: text('', (url) => (/^https?:$/.test(URL.parse(url)?.protocol ?? '') ? undefined : 'not an HTTP URL')),
  staticPodURLHeader: headers,
  httpCheckFrequency: duration('20s', SECOND),

  // Pods
  clusterDNS: strings([], address),
  clusterDomain: text('', (domain) => dns1123SubdomainProblems(domain.replace(/\.$/, ''))[0]),
  resolvConf: text(),
  allowedUnsafeSysctls: strings(),
  defaultPodSysctls: { ...stringMap([], () => undefined), check: defaultSysctlsProblem },
  seccompDefault: bool(false),
  singleProcessOOMKill: bool(false),
  memorySwap: nested('MemorySwap', { swapBehavior: 'NoSwap' }, 'swapBehavior', (value) =>
    text(value, among(['NoSwap', 'LimitedSwap'])),
  ),
  userNamespaces: nested('UserNamespaces', { idsPerPod: 65_536 }, 'idsPerPod', (value) => ({
    ...integer(value),
    check: (ids) =>
      ids > 0 && ids < 2 ** 32 && ids % 65_536 === 0 ? undefined : 'must be a multiple of 65536 below 2^32',
  })),
  crashLoopBackOff: nested(
    'CrashLoopBackOff',
    { maxContainerRestartPeriod: '5m0s' },
    'maxContainerRestartPeriod',
    (value) => duration(value, SECOND, 300 * SECOND),
  ),

  // Runtime, images and logs
  containerRuntimeEndpoint: text(),
  cgroupDriver: oneOf('', ['', 'cgroupfs', 'systemd']),
  serializeImagePulls: bool(false),
  maxParallelImagePulls: keepingZero(integer(5, 1)),
  imagePullCredentialsVerificationPolicy: oneOf('NeverVerifyPreloadedImages', [
    'NeverVerify',
    'NeverVerifyPreloadedImages',
    'NeverVerifyAllowlistedImages',
    'AlwaysVerify',
  ]),
  preloadedImagesVerificationAllowlist: strings(),
  imageGCHighThresholdPercent: keepingZero(integer(85, 0, 100)),
  imageGCLowThresholdPercent: keepingZero(integer(80, 0, 100)),
  imageMinimumGCAge: duration('2m0s', 0, YEARS),
  imageMaximumGCAge: duration('0s', 0, YEARS),
  containerLogMaxSize: text('10Mi', quantity),
  containerLogMaxFiles: keepingZero(integer(5, 2)),
  containerLogMonitorInterval: duration('10s', 3 * SECOND),

  // Reservations and limits
  systemReserved: reservation,
  kubeReserved: reservation,
  reservedSystemCPUs: {
    ...text('', (cpus) => void parseCpuSet(cpus)),
    schema: { type: 'IntOrString' },
    fromFile: scalarText,
  },
  enforceNodeAllocatable: strings(
    ['pods'],
    among([
      'pods',
      'system-reserved',
      'kube-reserved',
      'system-reserved-compressible',
      'kube-reserved-compressible',
      'none',
    ]),
  ),
  systemReservedCgroup: text('', absolute),
  kubeReservedCgroup: text('', absolute),
  podPidsLimit: integer(-1, -1, 2 ** 22),
  cpuCFSQuota: bool(true),
  cpuManagerPolicy: oneOf('none', ['none', 'static']),
  cpuManagerPolicyOptions: stringMap(['full-pcpus-only', 'strict-cpu-reservation'], among(['true', 'false'])),
  cpuManagerReconcilePeriod: duration('10s', SECOND),

  // Eviction
  evictionHard: stringMap(evictionSignals, threshold, defaultEvictionHard),
  evictionSoft: stringMap(evictionSignals, threshold),
  evictionSoftGracePeriod: stringMap(evictionSignals, (period) =>
    milliseconds(period) < 0 ? `${quote(period)} is negative` : undefined,
  ),
  evictionMinimumReclaim: stringMap(evictionSignals, threshold),
  evictionMaxPodGracePeriod: integer(0, -1),
  evictionPressureTransitionPeriod: duration('5m0s'),
  mergeDefaultEvictionSettings: bool(false),
  localStorageCapacityIsolation: bool(true),
} satisfies Record<string, Setting<unknown>>;

/** A complete, valid configuration. Durations are text: read them with `milliseconds`. "" and 0 leave the choice to Skiff. */
export type KubeletConfig = Values<typeof settings>;
