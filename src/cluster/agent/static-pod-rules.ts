import { type FieldErrorList, validateLabels } from '../../api/validation/values.ts';
import { referencedResources } from '../../apiserver/admission-plugins/node-restriction/mirror-pods.ts';
import { setPodDefaults } from '../../apiserver/strategies/core/pod-defaults.ts';
import { validatePod } from '../../apiserver/validation/pods/pod.ts';
import type { PreparePod } from '../../kubelet/static-pods/manifest.ts';
import { aggregate, Path } from '../../schema/errors/field-error.ts';

/** Static pods never pass the API server, so the node applies its rules. */
export const prepareStaticPod: PreparePod = (pod) => {
  setPodDefaults(pod);
  const problems: FieldErrorList = validatePod(pod);
  validateLabels(pod.metadata.labels ?? {}, Path.of('metadata', 'labels'), problems);
  if (problems.length > 0) return aggregate(problems);
  const referenced = [...referencedResources(pod)].sort().join(', ');
  return referenced ? `static pods may not reference ${referenced}` : undefined;
};
