/** The feature gates that are on in a cluster. */

import { baselineMinor, existsIn, type Lifetime, type Minor, supportedMinors } from '../../lib/kubernetes-version.ts';
import { parseBool } from '../schema/errors/go-type-names.ts';
import { quote } from '../schema/messages/quote.ts';
import { gateHistory, type Stage, stageOf, stages } from './feature-gate-history.ts';

/** The gates that Skiff implements, both on and off. */
const switchable = [
  'ComponentFlagz',
  'ComponentStatusz',
  'GenericWorkload',
  'GangScheduling',
  'MaxUnavailableStatefulSet',
  'StorageVersionMigrator',
] as const;

/** Gates that can be turned on in the versions before they are on by default, but not turned off after that. */
const graduated = [
  'CertificateSigningRequestMLDSA',
  'ContainerRestartRules',
  'DRAConsumableCapacity',
  'DRADeviceBindingConditions',
  'DRADeviceTaints',
  'DRAExtendedResource',
  'DRANodeAllocatableResources',
  'DRAPartitionableDevices',
  'DeploymentReplicaSetTerminatingReplicas',
  'EnvFiles',
  'HPAConfigurableTolerance',
  'HostnameOverride',
  'ImageVolume',
  'InPlacePodLevelResourcesVerticalScaling',
  'MutableCSINodeAllocatableCount',
  'MutablePodResourcesForSuspendedJobs',
  'MutableSchedulingDirectivesForSuspendedJobs',
  'NodeDeclaredFeatures',
  'PodCertificateMLDSA',
  'PodTopologyLabelsAdmission',
  'RelaxedServiceNameValidation',
  'ResourceHealthStatus',
  'RestartAllContainersOnContainerExits',
  'ServiceAccountTokenMLDSA',
] as const;

const supported = [...switchable, ...graduated];

export type FeatureGate = (typeof supported)[number];

/** In other versions these need an API version that Skiff lacks, or features that its nodes do not declare. */
const lifetimes: Partial<Record<FeatureGate, Lifetime>> = {
  DRANodeAllocatableResources: { since: 38 },
  GenericWorkload: { since: 36 },
  GangScheduling: { since: 36 },
  NodeDeclaredFeatures: { since: 36 },
  RestartAllContainersOnContainerExits: { since: 36 },
  StorageVersionMigrator: { since: 35 },
};

const supportedIn = (minor: Minor) => supported.filter((gate) => existsIn(minor, lifetimes[gate] ?? {}));

/** The gates that are on, by default or by a setting. */
export type FeatureGates = ReadonlySet<FeatureGate>;

/** What decides a cluster's behaviour. */
export interface VersionAndGates {
  readonly minor: Minor;
  readonly gates: FeatureGates;
}

/** Limits a role rule or a controller to some versions, or to clusters in which a gate is on. */
export interface Availability extends Lifetime {
  readonly gate?: FeatureGate;
}

export const isAvailable = (availability: Availability, { minor, gates }: VersionAndGates): boolean =>
  existsIn(minor, availability) && (availability.gate === undefined || gates.has(availability.gate));

/** Kubernetes removes a gate some versions after locking it on. Its feature then stays. */
export function isOnByDefault(gate: string, minor: Minor): boolean {
  const last = supportedMinors.findLast((one) => one <= minor && stageOf(gate, one));
  const stage = last && stageOf(gate, last);
  return stage !== undefined && stages[stage] && (last === minor || stage === 'locked');
}

export const defaultGates = (minor = baselineMinor): FeatureGates =>
  new Set(supported.filter((gate) => isOnByDefault(gate, minor)));

/** The gates that can be set in a version. */
export const gatesOf = (minor: Minor): FeatureGates =>
  new Set(supportedIn(minor).filter((gate) => stageOf(gate, minor)));

export const allGates: FeatureGates = gatesOf(baselineMinor);

/** Each gate requires the one that it maps to. */
const dependencies: Partial<Record<FeatureGate, FeatureGate>> = { GangScheduling: 'GenericWorkload' };

export interface FeatureGateSettings {
  readonly gates: FeatureGates;
  /** Non-default settings that have no effect in Skiff, for a warning. */
  readonly unsupported: readonly string[];
}

/**
 * Parses --feature-gates entries such as "GenericWorkload=true". Later entries override earlier ones. Throws with
 * Kubernetes' message for settings that its components reject.
 */
export function readFeatureGates(pairs: readonly string[], minor = baselineMinor): FeatureGateSettings {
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
  const takeAll = (name: string, ...among: readonly Stage[]) => {
    const on = asked.get(name);
    asked.delete(name);
    if (on === undefined) return;
    for (const gate of Object.keys(gateHistory)) {
      if (!asked.has(gate) && among.some((stage) => stage === stageOf(gate, minor))) asked.set(gate, on);
    }
  };
  takeAll('AllAlpha', 'alpha');
  takeAll('AllBeta', 'beta-off', 'beta');
  const gates = new Set(defaultGates(minor));
  const unsupported: string[] = [];
  for (const [name, on] of asked) {
    const stage = stageOf(name, minor);
    if (!stage) throw new Error(`unrecognized feature gate: ${name}`);
    const isDefault = on === stages[stage];
    if (stage.startsWith('locked') && !isDefault)
      throw new Error(`cannot set feature gate ${name} to ${on}, feature is locked to ${!on}`);
    const gate = supportedIn(minor).find((one) => one === name);
    if (gate && on) gates.add(gate);
    else if (gate && switchable.some((one) => one === gate)) gates.delete(gate);
    else if (!isDefault) unsupported.push(`${name}=${on}`);
  }
  for (const gate of gates) {
    const needed = dependencies[gate];
    if (needed && !gates.has(needed)) {
      throw new Error(`${gate} is enabled, but depends on features that are disabled: [${needed}]`);
    }
  }
  return { gates, unsupported };
}
