import type { ClusterTrustBundle } from '../../../../kube/api/certificates/v1.gen.ts';
import { validateClusterTrustBundle } from '../../validation/certificates/cluster-trust-bundle.ts';
import { orNone } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { countsChanges } from '../shared/spec-and-status.ts';

export const clusterTrustBundle = define<ClusterTrustBundle>({
  prepareForCreate: (bundle, { minor }) => {
    if (minor >= 38) countsChanges.prepareForCreate(bundle);
  },
  prepareForUpdate: (bundle, old, { minor }) => {
    if (minor >= 38) countsChanges.prepareForUpdate(bundle, old);
  },
  validateCreate: (bundle) => validateClusterTrustBundle(bundle),
  validateUpdate: validateClusterTrustBundle,
  allowUnconditionalUpdate: false,
  selectableFields: ({ spec }) => ({ 'spec.signerName': spec?.signerName ?? '' }),
  tableCells: ({ metadata, spec }) => [metadata.name, orNone(spec.signerName)],
});
