import { referencedResources, setPodDefaults, validatePod } from '../../control-plane/apiserver/exports.ts';
import { type FieldErrorList, validateLabels } from '../../kube/api/validation/values.ts';
import { aggregate, Path } from '../../kube/schema/errors/field-error.ts';
import type { PreparePod } from '../../node/kubelet/exports.ts';

/** Static pods never pass the API server, so the node applies its rules. */
export const prepareStaticPod: PreparePod = (pod) => {
  setPodDefaults(pod);
  const problems: FieldErrorList = validatePod(pod).filter(
    // Valid from 1.37, and a static pod starts before the version is known.
    ({ field }) =>
      !(field.endsWith('.seLinuxChangePolicy') && pod.spec.securityContext?.seLinuxChangePolicy === 'MountOption'),
  );
  validateLabels(pod.metadata.labels ?? {}, Path.of('metadata', 'labels'), problems);
  if (problems.length > 0) return aggregate(problems);
  const referenced = [...referencedResources(pod)].sort().join(', ');
  return referenced ? `static pods may not reference ${referenced}` : undefined;
};
