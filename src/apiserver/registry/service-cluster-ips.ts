import type { ServiceSpec } from '../../api/core/v1.gen.ts';
import { addressProblem } from '../../api/validation/values.ts';
import { type FieldError, fieldErrors, Path } from '../../schema/field-error.ts';
import { familyOf, looseAddress } from '../../utils/ip.ts';

const SPEC = Path.of('spec');
const IPS = SPEC.child('clusterIPs');
const FAMILIES = SPEC.child('ipFamilies');
const families = ['IPv4', 'IPv6'];
const policies = ['PreferDualStack', 'RequireDualStack', 'SingleStack'];

/**
 * Whether clusterIP, clusterIPs, ipFamilies and ipFamilyPolicy agree, before any of them is filled in. Addresses that the
 * Service had before may stay as they are written.
 */
export function validateClusterIps(spec: ServiceSpec, old?: ServiceSpec): FieldError[] {
  const found: FieldError[] = [];
  const ips = spec.clusterIPs ?? [];
  const report = (why: string): void => void found.push(fieldErrors.invalid(IPS, ips, why));
  if (spec.clusterIP) {
    if (ips.length === 0) found.push(fieldErrors.required(IPS, ''));
    else if (ips[0] !== spec.clusterIP) report('first value must match `clusterIP`');
  } else if (ips.length > 0) report('must be empty when `clusterIP` is not specified');

  const wanted: readonly string[] = spec.ipFamilies ?? [];
  for (const [i, family] of wanted.entries()) {
    if (!families.includes(family)) found.push(fieldErrors.notSupported(FAMILIES.index(i), family, families));
    if (wanted.indexOf(family) < i) found.push(fieldErrors.duplicate(FAMILIES.index(i), family));
  }
  const policy: string | undefined = spec.ipFamilyPolicy;
  if (policy !== undefined && !policies.includes(policy))
    found.push(fieldErrors.notSupported(SPEC.child('ipFamilyPolicy'), policy, policies));

  let valid = true;
  for (const [i, ip] of ips.entries()) {
    if (i === 0 && ip === 'None') {
      if (ips.length > 1) report("'None' must be the first and only value");
      valid &&= ips.length === 1;
      continue;
    }
    const problem = old?.clusterIPs?.includes(ip) ? undefined : addressProblem(ip);
    if (problem) found.push(fieldErrors.invalid(IPS.index(i), ip, problem));
    valid &&= problem === undefined;
  }
  if (ips.length > 2) report('may only hold up to 2 values');
  if (!valid) return found;
  const actual = ips.map((ip) => familyOf(looseAddress(ip) ?? ''));
  if (ips.length > 1 && new Set(actual).size < 2) report('may specify no more than one IP for each IP family');
  if (ips[0] === 'None') return found;
  for (const [i, ip] of ips.entries()) {
    const expected = wanted[i];
    if (expected === undefined || !families.includes(expected) || expected === actual[i]) continue;
    const why = `expected an ${expected} value as indicated by \`ipFamilies[${i}]\``;
    found.push(fieldErrors.invalid(IPS.index(i), ip, why));
  }
  return found;
}
