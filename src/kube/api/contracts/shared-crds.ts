import type { KubeObject } from '../machinery/resource.ts';

/** On a CRD that Skiff installed for a standard API, such as snapshots. Admission then protects its objects. */
export const SHARED_CRD_LABEL = 'skiff.dev/shared-crd';

/** The field manager of that label. Skiff owns no other field, so that anyone's server-side apply succeeds. */
export const SHARED_CRD_MANAGER = 'skiff';

/** Whether a chart, a GitOps tool or a user has written the CRD. */
export const hasOtherManager = ({ metadata }: KubeObject): boolean =>
  metadata.managedFields?.some(({ manager, subresource }) => !subresource && manager !== SHARED_CRD_MANAGER) ?? false;
