import { tolerates } from '../../../kube/api/helpers/tolerations.ts';
import type {
  DeviceClass,
  DeviceRequest,
  DeviceSubRequest,
  ExactDeviceRequest,
  ResourceClaim,
} from '../../../kube/api/resource/v1.gen.ts';
import { consumedCapacity } from './consumable-capacity.ts';
import type { NodeDevices, PoolDevice } from './pools.ts';
import { AllocationError, type Evaluate, selects } from './selectors.ts';

/** A request or subrequest, resolved for one node. */
export interface Request {
  /** The name in results: `request` or `request/subrequest`. */
  readonly name: string;
  /** The request name without the subrequest. */
  readonly parent: string;
  /** `namespace/name`, for messages. */
  readonly claim: string;
  readonly class: DeviceClass;
  readonly spec: ExactDeviceRequest | DeviceSubRequest;
  readonly adminAccess: boolean;
  readonly count: number;
  /** All matching devices, for allocationMode All. */
  readonly all: readonly PoolDevice[] | undefined;
  readonly evaluate: Evaluate;
}

export type ClassLister = (name: string) => DeviceClass | undefined;

/** A claim's requests, each with its alternatives in order of preference. Throws AllocationError. */
export function requestsOf(
  claim: ResourceClaim,
  classes: ClassLister,
  near: NodeDevices,
  evaluate: Evaluate,
): Request[][] {
  return (claim.spec.devices.requests ?? []).map((request) =>
    request.exactly
      ? [readRequest(claim, request, request.exactly, request.name, classes, near, evaluate)]
      : (request.firstAvailable ?? []).map((own) =>
          readRequest(claim, request, own, `${request.name}/${own.name}`, classes, near, evaluate),
        ),
  );
}

function readRequest(
  { metadata }: ResourceClaim,
  { name: parent }: DeviceRequest,
  spec: ExactDeviceRequest | DeviceSubRequest,
  name: string,
  classes: ClassLister,
  near: NodeDevices,
  evaluate: Evaluate,
): Request {
  const claim = `${metadata.namespace}/${metadata.name}`;
  const deviceClass = classes(spec.deviceClassName);
  const whose = `claim ${claim}, request ${name.slice(name.indexOf('/') + 1)}`;
  if (!deviceClass) {
    throw new AllocationError(`${whose}: could not retrieve device class ${spec.deviceClassName}`);
  }
  const adminAccess = 'adminAccess' in spec && spec.adminAccess === true;
  const request = { name, parent, claim, class: deviceClass, spec, adminAccess, count: spec.count ?? 1, evaluate };
  if (spec.allocationMode !== 'All') return { ...request, all: undefined };
  const [unusable] = near.unusable;
  if (unusable) {
    throw new AllocationError(
      `${whose}: asks for all devices, but resource pool ${unusable.id} is currently ${unusable.why}`,
    );
  }
  const all = near.devices.filter(
    (device) => isSelected(request, device) && consumedCapacity(device, spec.capacity, []),
  );
  return { ...request, all, count: all.length };
}

/** Whether the selectors of the class and the request match the device. Throws AllocationError. */
export const isSelected = (
  { class: { metadata, spec }, spec: own, claim, evaluate }: Omit<Request, 'all'>,
  device: PoolDevice,
) =>
  selects(spec.selectors, device, `class ${metadata.name}`, evaluate) &&
  selects(own.selectors, device, `claim ${claim}`, evaluate);

/** Whether the request tolerates all of the device's taints. */
export const isTolerated = ({ spec }: Request, { spec: { taints = [] } }: PoolDevice): boolean =>
  taints.every(
    (taint) =>
      taint.effect === 'None' || (spec.tolerations?.some((toleration) => tolerates(toleration, taint)) ?? false),
  );
