import type { AdmissionOperation } from '../interfaces/admission.ts';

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

/** Policies never apply to policy configuration, so that a bad one can be repaired, or to reviews. */
const isExempt = (group: string, resource: string): boolean =>
  group === 'admissionregistration.k8s.io' ? configurations.has(resource) : isReview(group, resource);

/** A `handles` function that skips exempt resources and the given operations. */
export const handlesUnlessExempt =
  (...left: readonly AdmissionOperation[]) =>
  (operation: AdmissionOperation, group: string, resource: string): boolean =>
    !left.includes(operation) && !isExempt(group, resource);
