import type { AdmissionOperation } from '../interfaces/admission.ts';
import type { StaticManifests } from '../static-admission/manifests.ts';

const configurations: ReadonlySet<string> = new Set([
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
]);

const reviews: ReadonlySet<string> = new Set([
  'selfsubjectreviews.authentication.k8s.io',
  'tokenreviews.authentication.k8s.io',
  'localsubjectaccessreviews.authorization.k8s.io',
  'selfsubjectaccessreviews.authorization.k8s.io',
  'selfsubjectrulesreviews.authorization.k8s.io',
  'subjectaccessreviews.authorization.k8s.io',
]);

export const isReview = (group: string, resource: string): boolean => reviews.has(`${resource}.${group}`);

/** The reviews that a rule names without a wildcard. */
export function reviewsAmong(groups: readonly string[], resources: readonly string[]): string[] {
  if (groups.includes('*') || resources.includes('*')) return [];
  return [...new Set(groups)]
    .filter((group) => group === 'authentication.k8s.io' || group === 'authorization.k8s.io')
    .flatMap((group) => [...new Set(resources)].map((resource) => `${resource}.${group}`))
    .filter((name) => reviews.has(name));
}

/** The API's policies never apply to policy configuration, so that a bad one can be repaired. */
export const isPolicyConfiguration = (group: string, resource: string): boolean =>
  group === 'admissionregistration.k8s.io' && configurations.has(resource);

/** Nor do its webhooks, to that or to their own configuration. */
export const isAdmissionConfiguration = (group: string, resource: string): boolean =>
  isPolicyConfiguration(group, resource) ||
  (group === 'admissionregistration.k8s.io' && /^(mutating|validating)webhookconfigurations$/.test(resource));

/** A `handles` function that skips reviews and the given operations, and without manifests also policy configuration. */
export const handlesUnlessExempt =
  (manifests: StaticManifests | undefined, ...left: readonly AdmissionOperation[]) =>
  (operation: AdmissionOperation, group: string, resource: string): boolean =>
    !left.includes(operation) &&
    !isReview(group, resource) &&
    (manifests !== undefined || !isPolicyConfiguration(group, resource));
