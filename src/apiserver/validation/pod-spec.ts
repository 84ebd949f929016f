import type {
  PodDNSConfig,
  PodResourceClaim,
  PodSpec,
  PodTemplate,
  PodTemplateSpec,
  ResourceRequirements,
} from '../../api/core/v1.gen.ts';
import { checkAffinity, checkTolerations, checkTopologySpread } from '../../api/validation/pod-scheduling.ts';
import { checkOverhead, checkResources } from '../../api/validation/resources.ts';
import {
  checkEnum,
  checkIp,
  checkLabel1123,
  checkQualifiedName,
  checkSubdomain,
  type FieldErrorList,
  inclusiveRange,
  required,
  validateLabels,
} from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { wasGivenEmpty } from '../../schema/given-empty.ts';
import { validateAnnotations } from '../metadata/object-meta.ts';
import { checkPodAnnotations, checkProfilesMatch } from './pod-annotations.ts';
import { checkContainers, checkEphemeralContainers, checkInitContainers, type PodScope } from './pod-containers.ts';
import { checkVolumesOfVariables } from './pod-environment.ts';
import { checkSchedulingGroup } from './pod-groups.ts';
import { checkPodLevelResources } from './pod-level-resources.ts';
import { checkHostProcess, checkHostUsers, checkOs } from './pod-os.ts';
import { checkPodSecurityContext } from './pod-security.ts';
import { checkVolumes } from './pod-volumes.ts';

const MAX_INT32 = 2 ** 31 - 1;
const MAX_NAMESERVERS = 3;
const MAX_SEARCHES = 32;
const MAX_SEARCH_CHARACTERS = 2048;
const MAX_HOSTNAME = 64;

/** A pod's own spec, or that of a template of pods. */
export type SpecOf =
  | { readonly kind: 'pod'; readonly name: string; readonly isMirror: boolean }
  | { readonly kind: 'template' };

const noNames: ReadonlySet<string> = new Set();
const restartPolicies = ['Always', 'OnFailure', 'Never'];
const dnsPolicies = ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None'];

/** What is wrong with a pod's spec: https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/ */
export function checkPodSpec(spec: PodSpec, of: SpecOf, path: Path, found: FieldErrorList): void {
  const graceSeconds = spec.terminationGracePeriodSeconds;
  const volumes = checkVolumes(spec.volumes, of.kind === 'pod' ? of.name : undefined, path.child('volumes'), found);
  const claims = spec.resourceClaims
    ? new Set(spec.resourceClaims.map(({ name }) => name).filter((name) => name !== ''))
    : noNames;
  if (spec.resourceClaims) checkResourceClaims(spec.resourceClaims, of, path.child('resourceClaims'), found);
  const scope: PodScope = {
    volumes,
    claims,
    graceSeconds,
    restartPolicy: spec.restartPolicy ?? '',
    hostUsers: spec.hostUsers ?? true,
  };
  checkContainers(spec.containers, scope, path.child('containers'), found);
  checkInitContainers(spec.initContainers, spec.containers, scope, path.child('initContainers'), found);
  if (spec.ephemeralContainers?.length) {
    const others = [...(spec.containers ?? []), ...(spec.initContainers ?? [])];
    checkEphemeralContainers(spec.ephemeralContainers, others, scope, path.child('ephemeralContainers'), found);
  }
  if (spec.resources) checkPodResources(spec, spec.resources, claims, path.child('resources'), found);
  if (spec.hostNetwork) checkHostNetworkPorts(spec, of, path.child('containers'), found);
  checkEnum(spec.restartPolicy, restartPolicies, path.child('restartPolicy'), found);
  checkEnum(spec.dnsPolicy, dnsPolicies, path.child('dnsPolicy'), found);
  if (spec.nodeSelector) validateLabels(spec.nodeSelector, path.child('nodeSelector'), found);
  checkPodSecurityContext(spec, path.child('securityContext'), found);
  checkAffinity(spec.affinity, path.child('affinity'), found);
  checkDns(spec.dnsConfig, spec.dnsPolicy, path.child('dnsConfig'), found);
  spec.readinessGates?.forEach(({ conditionType }, i) => {
    checkQualifiedName(conditionType, path.child('readinessGates').index(i).child('conditionType'), found);
  });
  if (spec.schedulingGates) checkSchedulingGates(spec.schedulingGates, path.child('schedulingGates'), found);
  if (spec.schedulingGroup) checkSchedulingGroup(spec.schedulingGroup, path.child('schedulingGroup'), found);
  checkTopologySpread(spec.topologySpreadConstraints, path.child('topologySpreadConstraints'), found);
  checkHostProcess(spec, path, found);
  checkHostUsers(spec, path, found);
  if (spec.hostnameOverride !== undefined) {
    checkHostnameOverride(spec, spec.hostnameOverride, path.child('hostnameOverride'), found);
  }
  if (spec.serviceAccountName) checkSubdomain(spec.serviceAccountName, path.child('serviceAccountName'), found);
  if (spec.nodeName) checkSubdomain(spec.nodeName, path.child('nodeName'), found);
  const deadline = spec.activeDeadlineSeconds;
  if (deadline !== undefined && (deadline < 1 || deadline > MAX_INT32)) {
    found.push(fieldErrors.invalid(path.child('activeDeadlineSeconds'), deadline, inclusiveRange(1, MAX_INT32)));
  }
  if (spec.hostname) checkLabel1123(spec.hostname, path.child('hostname'), found);
  if (spec.subdomain) checkLabel1123(spec.subdomain, path.child('subdomain'), found);
  checkTolerations(spec.tolerations, path.child('tolerations'), found);
  spec.hostAliases?.forEach(({ ip, hostnames }, i) => {
    const at = path.child('hostAliases').index(i);
    checkIp(ip, at.child('ip'), found);
    hostnames?.forEach((name, j) => {
      checkSubdomain(name, at.child('hostnames').index(j), found);
    });
  });
  if (spec.priorityClassName) checkSubdomain(spec.priorityClassName, path.child('priorityClassName'), found);
  if (spec.runtimeClassName !== undefined) checkSubdomain(spec.runtimeClassName, path.child('runtimeClassName'), found);
  if (spec.preemptionPolicy !== undefined) {
    checkEnum(spec.preemptionPolicy, ['PreemptLowerPriority', 'Never'], path.child('preemptionPolicy'), found);
  }
  if (spec.overhead) checkOverhead(spec.overhead, path.child('overhead'), found);
  if (spec.os) checkOs(spec, path, found);
  checkVolumesOfVariables(spec, path, found);
}

/** What a pod may have as a whole (KEP-2837). */
function checkPodResources(
  spec: PodSpec,
  resources: ResourceRequirements,
  claims: ReadonlySet<string>,
  path: Path,
  found: FieldErrorList,
): void {
  if (spec.os?.name === 'windows') {
    found.push(fieldErrors.forbidden(path, 'may not be set for a windows pod'));
    return;
  }
  if (resources.claims || wasGivenEmpty(resources, 'claims')) {
    found.push(fieldErrors.forbidden(path.child('claims'), 'claims may not be set for Resources at pod-level'));
  }
  checkResources(resources, claims, path, found, 'pod');
  checkPodLevelResources(spec, path, found);
}

function checkHostnameOverride(spec: PodSpec, name: string, path: Path, found: FieldErrorList): void {
  if (spec.setHostnameAsFQDN) {
    found.push(fieldErrors.forbidden(path, 'may not be specified when setHostnameAsFQDN is true'));
  }
  if (spec.hostNetwork) found.push(fieldErrors.forbidden(path, 'may not be specified when hostNetwork is true'));
  if (Buffer.byteLength(name) > MAX_HOSTNAME) found.push(fieldErrors.tooLong(path, MAX_HOSTNAME));
  checkSubdomain(name, path, found);
}

function checkHostNetworkPorts(spec: PodSpec, of: SpecOf, path: Path, found: FieldErrorList): void {
  for (const [i, { ports }] of (spec.containers ?? []).entries()) {
    for (const [j, { hostPort = 0, containerPort }] of (ports ?? []).entries()) {
      // In templates the port may still be missing: pods made of them get it.
      if ((of.kind === 'template' && hostPort === 0) || hostPort === containerPort) continue;
      const why = 'must match `containerPort` when `hostNetwork` is true';
      found.push(fieldErrors.invalid(path.index(i).child('ports').index(j).child('hostPort'), hostPort, why));
    }
  }
}

function checkSchedulingGates(gates: NonNullable<PodSpec['schedulingGates']>, path: Path, found: FieldErrorList): void {
  const seen = new Set<string>();
  for (const [i, { name }] of gates.entries()) {
    checkQualifiedName(name, path.index(i), found);
    if (seen.has(name)) found.push(fieldErrors.duplicate(path.index(i), name));
    seen.add(name);
  }
}

function checkResourceClaims(claims: readonly PodResourceClaim[], of: SpecOf, path: Path, found: FieldErrorList): void {
  const names = new Set<string>();
  for (const [i, { name, resourceClaimName, resourceClaimTemplateName }] of claims.entries()) {
    if (of.kind === 'pod' && of.isMirror) {
      found.push(fieldErrors.forbiddenWhole('static pods do not support resource claims'));
      continue;
    }
    const at = path.index(i);
    const shown = {
      Name: name,
      ResourceClaimName: resourceClaimName ?? null,
      ResourceClaimTemplateName: resourceClaimTemplateName ?? null,
    };
    if (required(name, at, 'name', found)) {
      if (names.has(name)) found.push(fieldErrors.duplicate(at.child('name'), name));
      else checkLabel1123(name, at.child('name'), found);
      names.add(name);
    }
    if (resourceClaimName !== undefined && resourceClaimTemplateName !== undefined) {
      const why = 'at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified';
      found.push(fieldErrors.invalid(at, shown, why));
    }
    if (resourceClaimName === undefined && resourceClaimTemplateName === undefined) {
      const why = 'must specify one of: `resourceClaimName`, `resourceClaimTemplateName`';
      found.push(fieldErrors.invalid(at, shown, why));
    }
    if (resourceClaimName !== undefined) checkSubdomain(resourceClaimName, at.child('resourceClaimName'), found);
    if (resourceClaimTemplateName !== undefined) {
      checkSubdomain(resourceClaimTemplateName, at.child('resourceClaimTemplateName'), found);
    }
  }
}

function checkDns(
  config: PodDNSConfig | undefined,
  policy: string | undefined,
  path: Path,
  found: FieldErrorList,
): void {
  if (!config && policy !== 'None') return;
  const { nameservers = [], searches = [], options = [] } = config ?? {};
  if (policy === 'None' && nameservers.length === 0) {
    const missing = config
      ? fieldErrors.required(
          path.child('nameservers'),
          'must provide at least one DNS nameserver when `dnsPolicy` is None',
        )
      : fieldErrors.required(path, 'must provide `dnsConfig` when `dnsPolicy` is None');
    found.push(missing);
    return;
  }
  if (nameservers.length > MAX_NAMESERVERS) {
    const why = `must not have more than ${MAX_NAMESERVERS} nameservers`;
    found.push(fieldErrors.invalid(path.child('nameservers'), nameservers, why));
  }
  for (const [i, server] of nameservers.entries()) checkIp(server, path.child('nameservers').index(i), found);
  const at = path.child('searches');
  if (searches.length > MAX_SEARCHES) {
    found.push(fieldErrors.invalid(at, searches, `must not have more than ${MAX_SEARCHES} search paths`));
  }
  if (searches.join(' ').length > MAX_SEARCH_CHARACTERS) {
    const why = `must not have more than ${MAX_SEARCH_CHARACTERS} characters (including spaces) in the search list`;
    found.push(fieldErrors.invalid(at, searches, why));
  }
  for (const [i, search] of searches.entries()) {
    if (search !== '.') checkSearch(search.replace(/\.$/, ''), at.index(i), found);
  }
  for (const [i, { name }] of options.entries()) {
    if (!name) found.push(fieldErrors.required(path.child('options').index(i), 'must not be empty'));
  }
}

/** Search paths may have underscores. */
const searchPart = '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?';
const pattern = `${searchPart}(\\.${searchPart})*`;
const searchPattern = new RegExp(`^${pattern}$`);

function checkSearch(search: string, path: Path, found: FieldErrorList): void {
  if (search.length > 253) found.push(fieldErrors.invalid(path, search, 'must be no more than 253 characters'));
  if (searchPattern.test(search)) return;
  const why = `a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used for validation is '${pattern}')`;
  found.push(fieldErrors.invalid(path, search, why));
}

/** Of labels and annotations, under paths that they do not have. */
export function checkTemplateMetadata({ metadata, spec }: PodTemplateSpec, path: Path, found: FieldErrorList): void {
  const { labels, annotations } = metadata ?? {};
  if (labels) validateLabels(labels, path.child('labels'), found);
  if (!annotations) return;
  validateAnnotations(annotations, path.child('annotations'), found);
  checkPodAnnotations(annotations, spec, path.child('annotations'), found);
}

/** A template of pods, whoever's. */
export function checkPodTemplate(template: PodTemplateSpec, path: Path, found: FieldErrorList): void {
  checkTemplateMetadata(template, path, found);
  checkPodSpec(template.spec, { kind: 'template' }, path.child('spec'), found);
  const { annotations } = template.metadata ?? {};
  if (annotations) checkProfilesMatch(annotations, template.spec, path.child('spec'), found);
  if (template.spec.ephemeralContainers?.length) {
    const why = 'ephemeral containers not allowed in pod template';
    found.push(fieldErrors.forbidden(path.child('spec', 'ephemeralContainers'), why));
  }
}

/** A template of pods that run for ever; `kind` is whose. */
export function checkRestartAlwaysTemplate(
  template: PodTemplateSpec,
  kind: string,
  path: Path,
  found: FieldErrorList,
): void {
  checkPodTemplate(template, path, found);
  checkRestartAlways(template, kind, path, found);
}

export function checkRestartAlways({ spec }: PodTemplateSpec, kind: string, path: Path, found: FieldErrorList): void {
  const at = path.child('spec');
  const { restartPolicy } = spec;
  if (restartPolicy !== 'Always') {
    found.push(fieldErrors.notSupported(at.child('restartPolicy'), restartPolicy ?? '', ['Always']));
  }
  if (spec.activeDeadlineSeconds !== undefined) {
    const why = `activeDeadlineSeconds in ${kind} is not Supported`;
    found.push(fieldErrors.forbidden(at.child('activeDeadlineSeconds'), why));
  }
}

export function validatePodTemplate({ template }: PodTemplate): FieldErrorList {
  const found: FieldErrorList = [];
  checkPodTemplate(template, Path.of('template'), found);
  return found;
}
