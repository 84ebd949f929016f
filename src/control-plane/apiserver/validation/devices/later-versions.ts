/** What 1.38 refuses in addition to the other rules for devices, and what only earlier versions refuse. */

import type {
  CapacityRequirements,
  DeviceClass,
  ResourceClaim,
  ResourceClaimSpec,
  ResourceClaimTemplate,
  ResourceSlice,
} from '../../../../kube/api/resource/v1.gen.ts';
import { invalidIf } from '../../../../kube/api/validation/constraints.ts';
import {
  define,
  each,
  pacedValidator,
  validator,
  when,
  writeValidator,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { attributeName, boundedKeys, withoutIncludes } from './devices.ts';
import { MAX_NAME_LENGTH, singleTerm } from './resource-slices.ts';

const oneSlash = define<string>(() =>
  invalidIf((name) => name.indexOf('/') !== name.lastIndexOf('/'), 'must not contain more than one slash'),
);

/** Unchanged devices may have been stored by an earlier version. */
export const strictSlice = writeValidator<ResourceSlice>(() => ({
  spec: {
    devices: when(
      (devices, _, { old }) => !deepEqual(devices, old?.spec.devices),
      each({
        attributes: boundedKeys(MAX_NAME_LENGTH, oneSlash),
        capacity: boundedKeys(MAX_NAME_LENGTH, oneSlash),
        nodeSelector: singleTerm,
      }),
    ),
  },
}));

const requestedName = define<string>(() => [attributeName, oneSlash]);

const requestedNames = define<CapacityRequirements>(() => ({
  requests: boundedKeys(MAX_NAME_LENGTH, requestedName),
}));

/** Only for creation, since the spec is immutable. */
const claimSpec = define<ResourceClaimSpec>(() => ({
  devices: {
    requests: each({ exactly: { capacity: requestedNames }, firstAvailable: each({ capacity: requestedNames }) }),
    constraints: each({ matchAttribute: oneSlash, distinctAttribute: oneSlash }),
  },
}));

export const strictClaim = validator<ResourceClaim>(() => ({ spec: claimSpec }));
export const strictClaimTemplate = validator<ResourceClaimTemplate>(() => ({ spec: { spec: claimSpec } }));

const earlierSpec = define<ResourceClaimSpec>(() => ({
  devices: {
    requests: each({ exactly: { selectors: withoutIncludes }, firstAvailable: each({ selectors: withoutIncludes }) }),
  },
}));

export const earlierClaim = pacedValidator<ResourceClaim>(() => ({ spec: earlierSpec }));
export const earlierClaimTemplate = pacedValidator<ResourceClaimTemplate>(() => ({ spec: { spec: earlierSpec } }));
export const earlierClass = pacedValidator<DeviceClass>(() => ({ spec: { selectors: withoutIncludes } }));
