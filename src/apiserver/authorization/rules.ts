import type { PolicyRule } from '../../api/rbac/v1.gen.ts';
import type { AuthorizerAttributes } from '../interfaces/authorizer.ts';

/*
 * Pure functions over RBAC rules: what one allows, and whether some cover others.
 * https://kubernetes.io/docs/reference/access-authn-authz/rbac/
 */

const none: readonly string[] = [];
const has = (list: readonly string[] | undefined, value: string): boolean =>
  list !== undefined && (list.includes('*') || list.includes(value));

export const verbMatches = ({ verbs }: PolicyRule, verb: string): boolean =>
  verbs.includes(verb) || verbs.includes('*');

export const nameMatches = ({ resourceNames }: PolicyRule, name: string): boolean =>
  !resourceNames?.length || resourceNames.includes(name);

/** "*", an exact path, or a prefix that ends in "*". */
export function pathMatches(patterns: readonly string[] | undefined, path: string): boolean {
  for (const pattern of patterns ?? none) {
    if (pattern === '*' || pattern === path) return true;
    if (pattern.endsWith('*') && path.startsWith(pattern.replace(/\*+$/, ''))) return true;
  }
  return false;
}

/** `resource` is "pods" or "pods/log". A rule may also name "*", or a subresource of any resource. */
function resourceMatches(resources: readonly string[] | undefined, resource: string): boolean {
  const slash = resource.indexOf('/');
  return has(resources, resource) || (slash >= 0 && has(resources, `*${resource.slice(slash)}`));
}

/** The definition of a rule's meaning. Tests check the index in role-index.ts against it. */
export function ruleAllows(rule: PolicyRule, attributes: AuthorizerAttributes): boolean {
  const { verb, group, resource, subresource, name, path } = attributes;
  const target =
    resource === ''
      ? pathMatches(rule.nonResourceURLs, path)
      : has(rule.apiGroups, group) &&
        resourceMatches(rule.resources, subresource ? `${resource}/${subresource}` : resource) &&
        nameMatches(rule, name);
  return target && verbMatches(rule, verb);
}

/**
 * The permissions in `wanted` that `owned` does not grant, one rule each. A wildcard in `wanted` is looked up as a
 * literal name, which only a wildcard in `owned` matches.
 */
export function uncovered(owned: readonly PolicyRule[], wanted: readonly PolicyRule[]): PolicyRule[] {
  const missing: PolicyRule[] = [];
  for (const { verbs, apiGroups = none, resources = none, resourceNames = none, nonResourceURLs = none } of wanted) {
    // Each loop narrows the rules that could still grant the permission.
    for (const group of apiGroups) {
      const forGroup = owned.filter((rule) => has(rule.apiGroups, group));
      for (const resource of resources) {
        const forResource = forGroup.filter((rule) => resourceMatches(rule.resources, resource));
        for (const verb of verbs) {
          const granting = forResource.filter((rule) => verbMatches(rule, verb));
          if (granting.some((rule) => !rule.resourceNames?.length)) continue;
          const permission = { verbs: [verb], apiGroups: [group], resources: [resource] };
          if (resourceNames.length === 0) missing.push(permission);
          for (const name of resourceNames) {
            if (!granting.some((rule) => nameMatches(rule, name)))
              missing.push({ ...permission, resourceNames: [name] });
          }
        }
      }
    }
    for (const url of nonResourceURLs) {
      const forUrl = owned.filter((rule) => pathMatches(rule.nonResourceURLs, url));
      for (const verb of verbs) {
        if (!forUrl.some((rule) => verbMatches(rule, verb))) missing.push({ verbs: [verb], nonResourceURLs: [url] });
      }
    }
  }
  return missing;
}

/**
 * Joins rules for one resource (and one name) that differ in nothing but their verbs, for messages; a verb asked for
 * twice stands there twice. Rules for paths stay apart, as in Kubernetes.
 */
export function compact(rules: readonly PolicyRule[]): PolicyRule[] {
  const paths: PolicyRule[] = [];
  const joined = new Map<string, PolicyRule>();
  for (const rule of rules) {
    if (rule.nonResourceURLs) {
      paths.push(rule);
      continue;
    }
    const key = JSON.stringify([rule.apiGroups, rule.resources, rule.resourceNames]);
    const same = joined.get(key);
    joined.set(key, same ? { ...same, verbs: [...same.verbs, ...rule.verbs] } : rule);
  }
  return [...paths, ...joined.values()];
}
