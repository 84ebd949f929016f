import { isIP } from 'node:net';
import {
  dns1123LabelProblems,
  dns1123SubdomainProblems,
  GENERATED_SUFFIX_LENGTH,
  MAX_GENERATE_NAME_LENGTH,
  pathSegmentProblems,
} from '../../../kube/api/machinery/names.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import type { ServedResource } from '../interfaces/core.ts';

/**
 * Returns a name's problems. With `prefix` it is a generateName, which may end in a dash.
 * https://kubernetes.io/docs/concepts/overview/working-with-objects/names/
 */
export type NameRule = (name: string, prefix: boolean) => readonly string[];

export const pathSegment: NameRule = pathSegmentProblems;

/** A generateName is checked with a letter in place of its final dash. */
export const masked = (name: string, prefix: boolean): string =>
  prefix && name.length > 1 && name.endsWith('-') ? `${name.slice(0, -2)}a` : name;

export const subdomainName: NameRule = (name, prefix) => dns1123SubdomainProblems(masked(name, prefix));
const declaredSubdomainName: NameRule = (name, prefix) => dns1123SubdomainProblems(masked(name, prefix), 'bytes');
const labelName: NameRule = (name, prefix) => dns1123LabelProblems(masked(name, prefix));

/** Kinds with declarative name validation check only that generateName can be part of a path. */
const whole =
  (rule: NameRule): NameRule =>
  (name, prefix) =>
    (prefix ? pathSegment : rule)(name, prefix);

/** These apply from 1.35. */
const declarativeRules: Readonly<Record<string, NameRule>> = {
  replicationcontrollers: whole(declaredSubdomainName),
  'deviceclasses.resource.k8s.io': whole(subdomainName),
};

const NO_ADDRESS = 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)';

/** Kinds whose names are not DNS subdomains. */
const rules: Readonly<Record<string, NameRule>> = {
  namespaces: labelName,
  services: labelName,
  'roles.rbac.authorization.k8s.io': pathSegment,
  'rolebindings.rbac.authorization.k8s.io': pathSegment,
  'clusterroles.rbac.authorization.k8s.io': pathSegment,
  'clusterrolebindings.rbac.authorization.k8s.io': pathSegment,
  'apiservices.apiregistration.k8s.io': pathSegment,
  'certificatesigningrequests.certificates.k8s.io': pathSegment,
  // The kind's own validation checks the name against the signer.
  'clustertrustbundles.certificates.k8s.io': pathSegment,
  'poddisruptionbudgets.policy': pathSegment,
  'events.events.k8s.io': (name, prefix) => (prefix ? subdomainName : pathSegment)(name, prefix),
  events: pathSegment,
  'statefulsets.apps': labelName,
  // The kind's own validation checks the name.
  'ipaddresses.networking.k8s.io': (name, prefix) => (prefix && !isIP(name) ? [NO_ADDRESS] : []),
};

export function nameRuleOf(resource: ServedResource): NameRule {
  const { group, data } = resource;
  const name = group === '' ? data.resource : `${data.resource}.${group}`;
  const { minor = baselineMinor } = resource.schema;
  return rules[name] ?? (minor >= 35 ? declarativeRules[name] : undefined) ?? subdomainName;
}

export const namespaceName = labelName;

/** No vowels, so that suffixes cannot spell words. */
const ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';

/** Truncates `base` and appends five random characters. `random` returns numbers in [0, 1). */
export function generateName(base: string, random: () => number): string {
  const parts = [base.slice(0, MAX_GENERATE_NAME_LENGTH)];
  for (let i = 0; i < GENERATED_SUFFIX_LENGTH; i++) parts.push(ALPHABET.charAt(Math.floor(random() * ALPHABET.length)));
  return parts.join('');
}
