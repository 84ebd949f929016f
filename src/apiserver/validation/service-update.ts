import type { Service } from '../../api/core/v1.gen.ts';
import { checkIp, type FieldErrorList, IMMUTABLE } from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { checkIngressHost } from './networking.ts';
import { checkLoadBalancerClass, isHeadless, needsHealthCheck, type ServiceSpec, validateService } from './service.ts';

const SPEC = Path.of('spec');
const FIXED = 'may not change once set';

/** The first address and family of a Service are for ever; a second one may come, and go where the policy says so. */
export function validateServiceUpdate(service: Service, old: Service): FieldErrorList {
  const found: FieldErrorList = [];
  const { spec } = service;
  if (spec.type !== 'ExternalName' && old.spec.type !== 'ExternalName') {
    if (!isHeadless(spec) || !isHeadless(old.spec)) checkList(spec, old.spec, 'clusterIPs', found);
    if (!isHeadless(spec) && !isHeadless(old.spec)) checkList(spec, old.spec, 'ipFamilies', found);
  }
  const balanced = spec.type === 'LoadBalancer' && old.spec.type === 'LoadBalancer';
  if (balanced && spec.loadBalancerClass !== old.spec.loadBalancerClass) {
    found.push(fieldErrors.invalid(SPEC.child('loadBalancerClass'), spec.loadBalancerClass ?? null, FIXED));
  }
  // What v1.36 says of the class it says twice.
  checkLoadBalancerClass(spec, found);
  const checked = needsHealthCheck(spec) && needsHealthCheck(old.spec);
  if (checked && spec.healthCheckNodePort !== old.spec.healthCheckNodePort) {
    found.push(fieldErrors.forbidden(SPEC.child('healthCheckNodePort'), IMMUTABLE));
  }
  return [...found, ...validateService(service, old)];
}

/** Oddities are Kubernetes': families complain at their first item, and in place of some of them addresses are shown. */
function checkList(
  spec: ServiceSpec,
  old: ServiceSpec,
  field: 'clusterIPs' | 'ipFamilies',
  found: FieldErrorList,
): void {
  const now: readonly string[] = spec[field] ?? [];
  const before: readonly string[] = old[field] ?? [];
  const path = SPEC.child(field);
  const families = field === 'ipFamilies';
  if (now.length === before.length) {
    for (const [i, value] of before.entries()) {
      if (now[i] !== value) found.push(fieldErrors.invalid(path.index(families ? 0 : i), now, FIXED));
    }
    return;
  }
  if (before.length > now.length && !spec.clusterIPs?.length) {
    const why = `primary ${families ? 'ipFamily' : 'clusterIP'} can not be unset`;
    found.push(fieldErrors.invalid(path.index(0), spec[field] ?? null, why));
  }
  if (before.length > 0 && now.length > 0 && now[0] !== before[0]) {
    found.push(fieldErrors.invalid(path.index(0), spec.clusterIPs ?? null, FIXED));
  }
  if (before.length > now.length && now.length === 1 && spec.ipFamilyPolicy !== 'SingleStack') {
    const what = families ? 'ipFamily' : 'clusterIP';
    const why = `must be set to 'SingleStack' when releasing the secondary ${what}`;
    found.push(fieldErrors.invalid(SPEC.child('ipFamilyPolicy'), spec.ipFamilyPolicy ?? null, why));
  }
}

/** Where a load balancer serves a Service, as whoever runs it tells. */
export function validateServiceStatusUpdate({ spec, status }: Service, old: Service): FieldErrorList {
  const found: FieldErrorList = [];
  const path = Path.of('status', 'loadBalancer', 'ingress');
  const ingress = status.loadBalancer?.ingress ?? [];
  if (spec.type !== 'LoadBalancer' && ingress.length > 0) {
    return [fieldErrors.forbidden(path, "may only be used when `spec.type` is 'LoadBalancer'")];
  }
  const known = new Set(old.status.loadBalancer?.ingress?.map(({ ip }) => ip));
  for (const [i, { ip, ipMode, hostname }] of ingress.entries()) {
    const at = path.index(i);
    if (ip && !known.has(ip)) checkIp(ip, at.child('ip'), found);
    const mode = at.child('ipMode');
    if (ipMode === undefined) {
      if (ip) found.push(fieldErrors.required(mode, 'must be specified when `ip` is set'));
    } else if (!ip) {
      found.push(fieldErrors.forbidden(mode, 'may not be specified when `ip` is not set'));
    } else if (ipMode !== 'Proxy' && ipMode !== 'VIP') {
      found.push(fieldErrors.notSupported(mode, ipMode, ['Proxy', 'VIP']));
    }
    if (hostname) checkIngressHost(hostname, at.child('hostname'), found);
  }
  return found;
}
