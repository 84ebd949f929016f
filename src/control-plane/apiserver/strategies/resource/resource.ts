import { isOnByDefault } from '../../../../kube/api/feature-gates.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import type {
  DeviceClass,
  DeviceSubRequest,
  ExactDeviceRequest,
  ResourceClaim,
  ResourceClaimSpec,
  ResourceClaimTemplate,
  ResourceSlice,
} from '../../../../kube/api/resource/v1.gen.ts';
import type { FieldError } from '../../../../kube/schema/errors/field-error.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { formatTime } from '../../../../kube/schema/scalars/time.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { checkClaimPermissions } from '../../validation/devices/claim-permissions.ts';
import { checkAdminRequests, checkAdminResults } from '../../validation/devices/device-admin-access.ts';
import {
  earlierClaim,
  earlierClaimTemplate,
  earlierClass,
  strictClaim,
  strictClaimTemplate,
  strictSlice,
} from '../../validation/devices/later-versions.ts';
import {
  deviceKey,
  validateDeviceClass,
  validateResourceClaim,
  validateResourceClaimStatus,
  validateResourceClaimTemplate,
  validateResourceClaimTemplateUpdate,
  validateResourceClaimUpdate,
} from '../../validation/devices/resource-claims.ts';
import { validateResourceSlice } from '../../validation/devices/resource-slices.ts';
import { withoutDistinctAttribute, withoutDroppedCounters } from '../../validation/earlier-versions.ts';
import { age, nameAndAge } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { countsChanges, keepStatus, updateOnlyStatus } from '../shared/spec-and-status.ts';

type Found = FieldError[] | Promise<FieldError[]>;

/** Before 1.38, `earlier` checks an object that is otherwise valid, and so of a bounded size. */
async function inVersion(found: Found, minor: Minor, earlier: () => Found): Promise<FieldError[]> {
  const errors = await found;
  return errors.length > 0 || minor >= 38 ? errors : earlier();
}

function setRequestDefaults(request: Mutable<ExactDeviceRequest> | Mutable<DeviceSubRequest>): void {
  request.allocationMode ??= 'ExactCount';
  if (request.allocationMode === 'ExactCount') request.count ??= 1;
}

function setClaimDefaults({ devices }: Mutable<ResourceClaimSpec>): void {
  for (const { exactly, firstAvailable } of devices?.requests ?? []) {
    if (exactly) setRequestDefaults(exactly);
    for (const request of firstAvailable ?? []) setRequestDefaults(request);
  }
}

/** Drops the status of deallocated devices, so that the deallocating client need not. */
function dropFreedDevices({ status }: Mutable<ResourceClaim>, old: ResourceClaim): void {
  const kept = new Set((status.allocation?.devices?.results ?? []).map(deviceKey));
  const freed = new Set((old.status.allocation?.devices?.results ?? []).map(deviceKey).filter((key) => !kept.has(key)));
  if (freed.size === 0 || !status.devices) return;
  status.devices = status.devices.filter((device) => !freed.has(deviceKey(device)));
  if (status.devices.length === 0) delete status.devices;
}

function stateCell({ metadata, status }: ResourceClaim): string {
  const states: string[] = [];
  if (metadata.deletionTimestamp) states.push('deleted');
  if (!status.allocation) {
    if (!metadata.deletionTimestamp) states.push('pending');
  } else states.push('allocated', ...(status.reservedFor?.length ? ['reserved'] : []));
  return states.join(',');
}

/** https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/ */
export const resourceClaim = define<ResourceClaim>({
  setDefaults: ({ spec }) => setClaimDefaults(spec),
  prepareForCreate: (claim) => {
    claim.status = {};
  },
  prepareForUpdate: keepStatus<ResourceClaim>,
  validateCreate: async (claim, { namespaceLabels, minor, gates }) => [
    ...checkAdminRequests(claim.spec.devices?.requests, () => namespaceLabels(claim.metadata.namespace ?? '')),
    ...withoutDistinctAttribute(await inVersion(validateResourceClaim(claim), minor, () => earlierClaim(claim)), {
      minor,
      gates,
    }),
    ...(minor >= 38 ? strictClaim(claim) : []),
  ],
  validateUpdate: validateResourceClaimUpdate,
  subresources: {
    status: {
      prepareForUpdate: (claim, old) => {
        updateOnlyStatus<ResourceClaim>(claim, old);
        dropFreedDevices(claim, old);
      },
      validateUpdate: async (claim, old, context) => [
        ...checkAdminResults(claim.status.allocation?.devices?.results, old.status.allocation?.devices?.results, () =>
          context.namespaceLabels(claim.metadata.namespace ?? ''),
        ),
        ...(await checkClaimPermissions(claim, old, context)),
        ...validateResourceClaimStatus(claim, old),
      ],
    },
  },
  tableCells: (claim, now) => [claim.metadata.name, stateCell(claim), age(claim, now)],
});

export const resourceClaimTemplate = define<ResourceClaimTemplate>({
  setDefaults: ({ spec }) => setClaimDefaults(spec.spec),
  validateCreate: async (template, { namespaceLabels, minor, gates }) => [
    ...checkAdminRequests(template.spec.spec.devices?.requests, () =>
      namespaceLabels(template.metadata.namespace ?? ''),
    ),
    ...withoutDistinctAttribute(
      await inVersion(validateResourceClaimTemplate(template), minor, () => earlierClaimTemplate(template)),
      { minor, gates },
    ),
    ...(minor >= 38 ? strictClaimTemplate(template) : []),
  ],
  validateUpdate: async (template, old, context) => {
    const changes = validateResourceClaimTemplateUpdate(template, old);
    // An unchanged spec is not checked again, so one stored before a limit existed can lose its finalizers.
    return changes.length > 0
      ? [...withoutDistinctAttribute(await validateResourceClaimTemplate(template), context), ...changes]
      : changes;
  },
  tableCells: nameAndAge,
});

export const deviceClass = define<DeviceClass>({
  ...countsChanges,
  validateCreate: (one, { minor }) => inVersion(validateDeviceClass(one), minor, () => earlierClass(one)),
  validateUpdate: (one, old, { minor }) => inVersion(validateDeviceClass(one, old), minor, () => earlierClass(one)),
  tableCells: nameAndAge,
});

/** Drops fields whose feature gates are off. */
function dropDisabled({ spec }: Mutable<ResourceSlice>, minor: Minor): void {
  for (const device of spec.devices ?? []) {
    delete device.nodeAllocatableResourceMappings;
    if (isOnByDefault('DRAListTypeAttributes', minor)) continue;
    for (const attribute of Object.values(device.attributes ?? {})) {
      delete attribute.ints;
      delete attribute.bools;
      delete attribute.strings;
      delete attribute.versions;
    }
  }
}

function setTaintTimes({ spec }: Mutable<ResourceSlice>, now: number): void {
  for (const device of spec.devices ?? []) {
    for (const taint of device.taints ?? []) taint.timeAdded ??= formatTime(now);
  }
}

const sliceFields = ({ spec }: ResourceSlice) => ({
  'spec.driver': spec?.driver ?? '',
  'spec.nodeName': spec?.nodeName ?? '',
});

function sliceErrors(slice: ResourceSlice, old: ResourceSlice | undefined, minor: Minor) {
  const found = withoutDroppedCounters(validateResourceSlice(slice, old, minor), slice, minor);
  // The first pass limits the number of devices and names.
  return found.length === 0 && minor >= 38 ? strictSlice(slice, old) : found;
}

export const resourceSlice = define<ResourceSlice>({
  prepareForCreate: (slice, { now, minor }) => {
    countsChanges.prepareForCreate(slice);
    dropDisabled(slice, minor);
    setTaintTimes(slice, now);
  },
  prepareForUpdate: (slice, old, { now, minor }) => {
    setTaintTimes(slice, now);
    // As in v1.36, the generation is compared before disabled fields are dropped.
    countsChanges.prepareForUpdate(slice, old);
    dropDisabled(slice, minor);
  },
  validateCreate: (slice, { minor }) => sliceErrors(slice, undefined, minor),
  validateUpdate: (slice, old, { minor }) => sliceErrors(slice, old, minor),
  warnings: ({ spec: { driver } }) =>
    driver === driver.toLowerCase()
      ? []
      : [`spec.driver: driver names should be lowercase; ${quote(driver)} contains uppercase characters`],
  selectableFields: sliceFields,
  since: {
    37: { selectableFields: (slice) => ({ ...sliceFields(slice), 'spec.pool.name': slice.spec?.pool?.name ?? '' }) },
  },
  tableCells: (slice, now) => [
    slice.metadata.name,
    slice.spec.nodeName ?? '',
    slice.spec.driver,
    slice.spec.pool.name,
    age(slice, now),
  ],
});
