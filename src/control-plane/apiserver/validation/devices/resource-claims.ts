/** ResourceClaims, their templates, and DeviceClasses. https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/ */

import type {
  AllocatedDeviceStatus,
  AllocationResult,
  DeviceClaim,
  DeviceClass,
  DeviceRequest,
  DeviceSubRequest,
  DeviceToleration,
  ResourceClaim,
  ResourceClaimTemplate,
} from '../../../../kube/api/resource/v1.gen.ts';
import {
  duplicate,
  forbiddenIf,
  immutable,
  invalid,
  invalidIf,
  maxBytes,
  maxItems,
  missing,
  missingIf,
  nullValue,
  oneOf,
  required,
  unique,
  unsupported,
} from '../../../../kube/api/validation/constraints.ts';
import {
  aboveZero,
  dnsLabel,
  dnsSubdomain,
  labelValue,
  matches,
  qualifiedName,
} from '../../../../kube/api/validation/formats.ts';
import { nodeSelector } from '../../../../kube/api/validation/pod-scheduling.ts';
import { isExtended } from '../../../../kube/api/validation/resources.ts';
import {
  at,
  cases,
  define,
  derived,
  each,
  firstError,
  optional,
  orElse,
  orEmpty,
  pacedValidator,
  rules,
  type Update,
  union,
  updateValidator,
  when,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { lookupBy } from '../../../../lib/collections/lookup.ts';
import { interfaceAddress } from '../shared/addresses.ts';
import { conditions } from '../shared/conditions.ts';
import { goValue } from '../shared/go-value.ts';
import { claimTemplateMetadata } from '../shared/template-metadata.ts';
import { csiDriverName } from '../storage/volume-sources.ts';
import {
  attributeName,
  bindingConditions,
  deviceConfiguration,
  deviceSelectors,
  deviceTaintEffect,
  listOfAtMost,
  MAX_CONFIG,
  opaqueData,
  poolName,
  skipNodeOperations,
} from './devices.ts';

const MAX_REQUESTS = 32;

const toleration = define<DeviceToleration>(() => [
  { key: optional(qualifiedName) },
  cases(
    ({ operator }) => operator,
    { Exists: { value: optional(invalid('must be empty for operator `Exists`')) }, Equal: { value: labelValue } },
    { operator: required(unsupported(['Equal', 'Exists'])) },
  ),
  { effect: optional(deviceTaintEffect) },
]);

const wantedDevices = define<Omit<DeviceSubRequest, 'name'>>(() => [
  { deviceClassName: required(dnsSubdomain), selectors: deviceSelectors },
  cases(
    ({ allocationMode }) => allocationMode,
    {
      All: { count: optional(invalid("must not be specified when allocationMode is 'All'")) },
      ExactCount: { count: orElse(0, aboveZero) },
    },
    { allocationMode: orEmpty(unsupported(['All', 'ExactCount'])) },
  ),
  { tolerations: each(toleration) },
]);

const ONE_KIND = 'exactly one of `exactly` or `firstAvailable` is required';

const request = define<DeviceRequest>(() => [
  { name: dnsLabel },
  firstError(
    invalidIf(
      ({ exactly, firstAvailable }) => exactly && firstAvailable?.length,
      `${ONE_KIND}, but multiple fields are set`,
      nullValue,
    ),
    missingIf(({ exactly, firstAvailable }) => !exactly && !firstAvailable?.length, ONE_KIND),
    {
      exactly: wantedDevices,
      firstAvailable: listOfAtMost(
        8,
        [{ name: dnsLabel }, wantedDevices],
        unique(({ name }) => name),
      ),
    },
  ),
]);

/** How requests and their alternatives can be referred to. */
const referencesOf = (devices: DeviceClaim | undefined): ReadonlySet<string> =>
  new Set(
    devices?.requests?.flatMap(({ name, firstAvailable = [] }) => [
      name,
      ...firstAvailable.map((one) => `${name}/${one.name}`),
    ]),
  );

const reference = define<string, ReadonlySet<string>>(() => [
  derived(
    (name: string) => name.split('/'),
    when(({ length }) => length <= 2, each(at('..', dnsLabel))),
  ),
  invalidIf(
    (name, _, known) => !known.has(name) || name.split('/').length > 2,
    "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'",
  ),
]);
const references = define<readonly string[], ReadonlySet<string>>(() =>
  listOfAtMost(MAX_REQUESTS, reference, unique()),
);
const fullName = define<string>(() => [
  attributeName,
  matches(/\//, 'a fully qualified name must be a domain and a name separated by a slash'),
]);

const deviceClaim = define<DeviceClaim>(() =>
  withContext(referencesOf, {
    requests: listOfAtMost(
      MAX_REQUESTS,
      request,
      unique(({ name }) => name),
    ),
    constraints: listOfAtMost(32, [
      { requests: references },
      union({
        members: { matchAttribute: fullName, distinctAttribute: fullName },
        further: () => rules(),
        none: missing(
          'exactly one of "matchAttribute" or "distinctAttribute" is required, but multiple fields are set',
        ),
      }),
    ]),
    config: listOfAtMost(MAX_CONFIG, [{ requests: references }, deviceConfiguration]),
  }),
);

export const validateResourceClaim = pacedValidator<ResourceClaim>(() => ({ spec: { devices: deviceClaim } }));
export const validateResourceClaimUpdate = updateValidator<ResourceClaim>(() => ({
  spec: immutable(
    ({ old }) => old.spec,
    (spec) => goValue('ResourceClaimSpec', spec),
  ),
}));

export const validateResourceClaimTemplate = pacedValidator<ResourceClaimTemplate>(() => ({
  spec: { metadata: claimTemplateMetadata, spec: { devices: deviceClaim } },
}));
export const validateResourceClaimTemplateUpdate = updateValidator<ResourceClaimTemplate>(() => ({
  spec: immutable(
    ({ old }) => old.spec,
    (spec) => goValue('ResourceClaimTemplateSpec', spec),
  ),
}));

export const validateDeviceClass = pacedValidator<DeviceClass>(() => ({
  spec: {
    selectors: deviceSelectors,
    config: listOfAtMost(MAX_CONFIG, deviceConfiguration),
    extendedResourceName: invalidIf((name) => !isExtended(name), 'must be a valid extended resource name'),
  },
}));

const uuid = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

/** Why a text is not a UUID. The URN, braced and dashless forms are accepted. */
function uuidProblem(text: string): string | undefined {
  const length = Buffer.byteLength(text);
  const lower = text.toLowerCase();
  const badFormat = 'invalid UUID format';
  const plain = (inner: string) => (uuid.test(inner) ? undefined : badFormat);
  if (length === 36) return plain(lower);
  if (length === 32) return /^[0-9a-f]+$/.test(lower) ? undefined : badFormat;
  if (length === 38) return /^\{.*\}$/s.test(lower) ? plain(lower.slice(1, -1)) : 'invalid bracketed UUID format';
  if (length !== 45) return `invalid UUID length: ${length}`;
  return lower.startsWith('urn:uuid:') ? plain(lower.slice(9)) : `invalid urn prefix: ${quote(text.slice(0, 9))}`;
}

const shareID = define<string>(() =>
  firstError(
    invalidIf(uuidProblem, (id) => `error validating uid: ${uuidProblem(id)}`),
    matches(
      uuid,
      'uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase hexadecimal characters',
    ),
  ),
);

type DeviceId = Pick<AllocatedDeviceStatus, 'driver' | 'pool' | 'device' | 'shareID'>;

const deviceName = define<DeviceId>(() => ({ driver: csiDriverName, pool: poolName, device: dnsLabel }));
const goDevice = (id: DeviceId) => ({
  Driver: id.driver ?? '',
  Pool: id.pool ?? '',
  Device: id.device ?? '',
  ShareID: id.shareID ?? '',
});
export const deviceKey = (id: DeviceId): string => JSON.stringify(goDevice(id));

const allocation = define<AllocationResult, ReadonlySet<string>>(() => ({
  devices: {
    results: listOfAtMost(MAX_REQUESTS, [
      { request: reference },
      deviceName,
      bindingConditions,
      { shareID, skipNodeOperations },
    ]),
    config: listOfAtMost(2 * MAX_CONFIG, [
      { source: required(oneOf('FromClaim', 'FromClass')), requests: references },
      deviceConfiguration,
    ]),
  },
  nodeSelector,
}));

/** The context has the keys of the allocated devices. */
const deviceStatus = define<AllocatedDeviceStatus, ReadonlySet<string>>(() => [
  deviceName,
  { shareID },
  invalidIf(
    (device, _, allocated) => !allocated.has(deviceKey(device)),
    'must be an allocated device in the claim',
    goDevice,
  ),
  {
    conditions: [maxItems(8), conditions],
    data: opaqueData,
    networkData: {
      interfaceName: maxBytes(256),
      hardwareAddress: maxBytes(128),
      ips: listOfAtMost(16, interfaceAddress, unique()),
    },
  },
]);

const withUid = lookupBy<{ readonly uid: string }>(({ uid }) => uid);

export const validateResourceClaimStatus = updateValidator<ResourceClaim>(() => ({
  status: [
    {
      reservedFor: listOfAtMost(
        256,
        { resource: required(), name: required(), uid: required() },
        unique(({ uid }) => uid),
      ),
      devices: withContext(
        (_: unknown, status: ResourceClaim['status']) => new Set(status.allocation?.devices?.results?.map(deviceKey)),
        [each(deviceStatus), each(unique(deviceKey, duplicate(goDevice)))],
      ),
    },
    {
      reservedFor: optional(
        firstError(
          forbiddenIf((_, status) => !status.allocation, 'may not be specified when `allocated` is not set'),
          forbiddenIf(
            (users, _, { object, old }) =>
              object.metadata.deletionTimestamp &&
              users.some((user) => !deepEqual(withUid(old.status?.reservedFor, user.uid), user)),
            'new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set',
          ),
        ),
      ),
      allocation: when(
        (_result, _, { old }) => old.status?.allocation,
        immutable(
          ({ old }) => old.status.allocation,
          (result) => goValue('AllocationResult', result),
        ),
        withContext(
          (_result: unknown, _: unknown, { object }: Update<ResourceClaim>) => referencesOf(object.spec?.devices),
          allocation,
        ),
      ),
    },
  ],
}));
