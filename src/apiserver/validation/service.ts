import type { Service, ServicePort } from '../../api/core/v1.gen.ts';
import {
  addAll,
  addressProblem,
  checkEnum,
  checkLabel1123,
  checkOptionalEnum,
  checkPortNumberOrName,
  checkQualifiedName,
  checkSubdomain,
  type FieldErrorList,
  portProblems,
  validateLabels,
} from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { cidrProblem } from './addresses.ts';
import { checkNonSpecialIp } from './endpoints.ts';

export type ServiceSpec = Service['spec'];

const SPEC = Path.of('spec');
const PORTS = SPEC.child('ports');
const ANNOTATIONS = Path.of('metadata', 'annotations');
const MAX_AFFINITY_SECONDS = 86_400;
const HINTS = 'service.kubernetes.io/topology-aware-hints';
const TOPOLOGY_MODE = 'service.kubernetes.io/topology-mode';
/** What was a field's before it was one. */
const SOURCE_RANGES = 'service.beta.kubernetes.io/load-balancer-source-ranges';
const ONLY_BALANCED = "may only be used when `type` is 'LoadBalancer'";

export const isHeadless = ({ clusterIPs }: ServiceSpec): boolean =>
  clusterIPs?.length === 1 && clusterIPs[0] === 'None';

/** Reached from outside the cluster. */
export const isExternal = ({ type, externalIPs }: ServiceSpec): boolean =>
  type === 'LoadBalancer' || type === 'NodePort' || (type === 'ClusterIP' && (externalIPs?.length ?? 0) > 0);

/** Load balancers ask whether a node has any of its pods. */
export const needsHealthCheck = ({ type, externalTrafficPolicy }: ServiceSpec): boolean =>
  type === 'LoadBalancer' && externalTrafficPolicy === 'Local';

/**
 * What is wrong with a Service whose addresses have been settled (../registry/service-families.ts). Addresses and ranges
 * that `old` has may stay as they are written.
 * https://kubernetes.io/docs/concepts/services-networking/service/
 */
export function validateService(service: Service, old?: Service): FieldErrorList {
  const { metadata, spec } = service;
  const found: FieldErrorList = [];
  const { [HINTS]: hints, [TOPOLOGY_MODE]: mode } = metadata.annotations ?? {};
  if (hints !== undefined && mode !== undefined && hints !== mode) {
    const why = `must match annotations[${HINTS}] when both are specified`;
    found.push(fieldErrors.invalid(ANNOTATIONS.key(TOPOLOGY_MODE), mode, why));
  }
  const ports = spec.ports ?? [];
  const headless = isHeadless(spec);
  if (ports.length === 0 && !headless && spec.type !== 'ExternalName') found.push(fieldErrors.required(PORTS));
  if (headless && (spec.type === 'LoadBalancer' || spec.type === 'NodePort')) {
    const why = `may not be set to 'None' for ${spec.type} services`;
    found.push(fieldErrors.invalid(SPEC.child('clusterIPs').index(0), 'None', why));
  }
  if (spec.type === 'ExternalName') checkExternalName(spec, found);
  const names = new Set<string>();
  for (const [i, port] of ports.entries()) checkPort(port, ports.length > 1, names, PORTS.index(i), found);
  if (spec.selector) validateLabels(spec.selector, SPEC.child('selector'), found);
  checkAffinity(spec, found);
  for (const [i, ip] of (spec.externalIPs ?? []).entries()) {
    const at = SPEC.child('externalIPs').index(i);
    const problem = old?.spec.externalIPs?.includes(ip) ? undefined : addressProblem(ip);
    if (problem) found.push(fieldErrors.invalid(at, ip, problem));
    else checkNonSpecialIp(ip, at, found);
  }
  checkEnum(spec.type, ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort'], SPEC.child('type'), found);
  checkRepeated(spec, found);
  checkSourceRanges(service, old, found);
  if (spec.type !== 'LoadBalancer' && spec.allocateLoadBalancerNodePorts !== undefined) {
    found.push(fieldErrors.forbidden(SPEC.child('allocateLoadBalancerNodePorts'), ONLY_BALANCED));
  }
  checkLoadBalancerClass(spec, found);
  checkTraffic(spec, found);
  return found;
}

function checkExternalName(spec: ServiceSpec, found: FieldErrorList): void {
  for (const field of ['clusterIPs', 'ipFamilies', 'ipFamilyPolicy'] as const) {
    if (spec[field] === undefined) continue;
    found.push(fieldErrors.forbidden(SPEC.child(field), 'may not be set for ExternalName services'));
  }
  const name = spec.externalName?.replace(/\.$/, '') ?? '';
  if (name === '') found.push(fieldErrors.required(SPEC.child('externalName')));
  else checkSubdomain(name, SPEC.child('externalName'), found);
}

function checkPort(port: ServicePort, needsName: boolean, names: Set<string>, path: Path, found: FieldErrorList): void {
  const { name, protocol, appProtocol } = port;
  if (name) {
    checkLabel1123(name, path.child('name'), found);
    if (names.has(name)) found.push(fieldErrors.duplicate(path.child('name'), name));
    names.add(name);
  } else if (needsName) found.push(fieldErrors.required(path.child('name')));
  addAll(found, path.child('port'), port.port, portProblems(port.port));
  checkEnum(protocol, ['SCTP', 'TCP', 'UDP'], path.child('protocol'), found);
  checkPortNumberOrName(port.targetPort, path.child('targetPort'), found);
  if (appProtocol !== undefined) checkQualifiedName(appProtocol, path.child('appProtocol'), found);
}

function checkAffinity({ sessionAffinity, sessionAffinityConfig }: ServiceSpec, found: FieldErrorList): void {
  checkEnum(sessionAffinity, ['ClientIP', 'None'], SPEC.child('sessionAffinity'), found);
  const config = SPEC.child('sessionAffinityConfig');
  if (sessionAffinity === 'ClientIP') {
    const seconds = sessionAffinityConfig?.clientIP?.timeoutSeconds;
    if (seconds !== undefined && !(seconds > 0 && seconds <= MAX_AFFINITY_SECONDS)) {
      const why = `must be greater than 0 and less than ${MAX_AFFINITY_SECONDS}`;
      found.push(fieldErrors.invalid(config.child('clientIP', 'timeoutSeconds'), seconds, why));
    }
  } else if (sessionAffinity === 'None' && sessionAffinityConfig) {
    found.push(fieldErrors.forbidden(config, 'must not be set when session affinity is None'));
  }
}

/** Of a protocol each port, and each node port, is there once. */
function checkRepeated({ type, ports = [] }: ServiceSpec, found: FieldErrorList): void {
  for (const [i, { nodePort }] of ports.entries()) {
    if (type !== 'ClusterIP' || !nodePort) continue;
    const why = "may not be used when `type` is 'ClusterIP'";
    found.push(fieldErrors.forbidden(PORTS.index(i).child('nodePort'), why));
  }
  const nodePorts = new Set<string>();
  for (const [i, { protocol, nodePort }] of ports.entries()) {
    if (!nodePort) continue;
    const key = `${protocol}/${nodePort}`;
    if (nodePorts.has(key)) found.push(fieldErrors.duplicate(PORTS.index(i).child('nodePort'), nodePort));
    nodePorts.add(key);
  }
  const taken = new Set<string>();
  for (const [i, { protocol, port }] of ports.entries()) {
    const key = `${protocol}/${port}`;
    if (!taken.has(key)) {
      taken.add(key);
      continue;
    }
    const shown = { Name: '', Protocol: protocol, AppProtocol: null, Port: port, TargetPort: 0, NodePort: 0 };
    found.push(fieldErrors.duplicate(PORTS.index(i), shown));
  }
}

/** Ranges of the annotation count where the field has none. Blanks around each have always been allowed. */
function checkSourceRanges({ metadata, spec }: Service, old: Service | undefined, found: FieldErrorList): void {
  const ranges = spec.loadBalancerSourceRanges ?? [];
  const annotation = metadata.annotations?.[SOURCE_RANGES];
  const fromField = ranges.length > 0;
  if (!fromField && annotation === undefined) return;
  const path = fromField ? SPEC.child('LoadBalancerSourceRanges') : ANNOTATIONS.key(SOURCE_RANGES);
  if (spec.type !== 'LoadBalancer') found.push(fieldErrors.forbidden(path, ONLY_BALANCED));
  const split = (text = ''): readonly string[] => (text.trim() === '' ? [] : text.split(','));
  const known = fromField ? old?.spec.loadBalancerSourceRanges : split(old?.metadata.annotations?.[SOURCE_RANGES]);
  for (const [i, text] of (fromField ? ranges : split(annotation)).entries()) {
    const range = text.trim();
    const problem = known?.includes(range) ? undefined : cidrProblem(range);
    if (problem) found.push(fieldErrors.invalid(fromField ? path.index(i) : path, range, problem));
  }
}

export function checkLoadBalancerClass({ type, loadBalancerClass }: ServiceSpec, found: FieldErrorList): void {
  if (loadBalancerClass === undefined) return;
  const path = SPEC.child('loadBalancerClass');
  if (type === 'LoadBalancer') checkQualifiedName(loadBalancerClass, path, found);
  else found.push(fieldErrors.forbidden(path, ONLY_BALANCED));
}

function checkTraffic(spec: ServiceSpec, found: FieldErrorList): void {
  const policies = ['Cluster', 'Local'];
  const { externalTrafficPolicy: external, healthCheckNodePort = 0 } = spec;
  const at = SPEC.child('externalTrafficPolicy');
  if (isExternal(spec)) checkEnum(external, policies, at, found);
  else if (external)
    found.push(fieldErrors.invalid(at, external, 'may only be set for externally-accessible services'));
  const check = SPEC.child('healthCheckNodePort');
  if (needsHealthCheck(spec)) {
    if (healthCheckNodePort === 0) found.push(fieldErrors.required(check));
    else addAll(found, check, healthCheckNodePort, portProblems(healthCheckNodePort));
  } else if (healthCheckNodePort !== 0) {
    const why = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'";
    found.push(fieldErrors.invalid(check, healthCheckNodePort, why));
  }
  checkOptionalEnum(spec.internalTrafficPolicy, policies, SPEC.child('internalTrafficPolicy'), found);
  const distributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode'];
  checkOptionalEnum(spec.trafficDistribution, distributions, SPEC.child('trafficDistribution'), found);
}
