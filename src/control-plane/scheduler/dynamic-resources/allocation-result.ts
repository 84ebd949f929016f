import type { Node, NodeSelector, NodeSelectorRequirement } from '../../../kube/api/core/v1.gen.ts';
import type {
  AllocationResult,
  DeviceAllocationConfiguration,
  DeviceRequestAllocationResult,
  ResourceClaim,
} from '../../../kube/api/resource/v1.gen.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { formatQuantity } from '../../../kube/schema/scalars/quantity.ts';
import type { Amounts } from './allocated-devices.ts';
import type { PoolDevice } from './pools.ts';
import type { Request } from './requests.ts';

/** A device chosen for a request. */
export interface Choice {
  readonly request: Request;
  readonly device: PoolDevice;
  /** Set for shareable devices. */
  readonly share: { readonly id: string; readonly consumed: Amounts } | undefined;
}

export interface ClaimAllocation {
  /** The chosen alternative of each request. */
  readonly requests: readonly Request[];
  readonly choices: readonly Choice[];
}

/** Builds the claim's status.allocation: devices, driver configuration and node selector. */
export function allocationResult(
  claim: ResourceClaim,
  { requests, choices }: ClaimAllocation,
  node: Node,
): AllocationResult {
  const config = [...configOfClasses(requests), ...configOfClaim(claim, requests)];
  const nodeSelector = nodesFor(choices, node);
  return {
    devices: { results: choices.map(deviceResult), ...(config.length > 0 && { config }) },
    ...(nodeSelector && { nodeSelector }),
  };
}

function deviceResult({ request, device, share }: Choice): DeviceRequestAllocationResult {
  const { tolerations } = request.spec;
  const { bindingConditions, bindingFailureConditions } = device.spec;
  return {
    request: request.name,
    driver: device.pool.driver,
    pool: device.pool.name,
    device: device.spec.name,
    ...(request.adminAccess && { adminAccess: true }),
    ...(tolerations?.length && { tolerations }),
    ...(bindingConditions?.length && { bindingConditions }),
    ...(bindingFailureConditions?.length && { bindingFailureConditions }),
    ...(device.skipNodeOperations?.length && { skipNodeOperations: device.skipNodeOperations }),
    ...(share && { shareID: share.id }),
    ...(share?.consumed.size && {
      consumedCapacity: Object.fromEntries(Array.from(share.consumed, ([name, q]) => [name, formatQuantity(q)])),
    }),
  };
}

/** Each class's configuration once, for all requests that use the class. */
function configOfClasses(requests: readonly Request[]): DeviceAllocationConfiguration[] {
  const classes = new Set(requests.map((request) => request.class));
  return [...classes].flatMap((one) => {
    const names = requests.filter((request) => request.class === one).map(({ name }) => name);
    return (one.spec.config ?? []).map((config) => ({ source: 'FromClass' as const, requests: names, ...config }));
  });
}

/** The claim's configurations that apply to all requests, or to a chosen one. */
const configOfClaim = ({ spec }: ResourceClaim, requests: readonly Request[]): DeviceAllocationConfiguration[] =>
  (spec.devices.config ?? [])
    .filter(
      (config) =>
        !config.requests?.length ||
        requests.some(({ name, parent }) => config.requests?.includes(name) || config.requests?.includes(parent)),
    )
    .map((config) => ({ source: 'FromClaim', ...config }));

/** Undefined if the devices are available on all nodes. */
function nodesFor(choices: readonly Choice[], node: Node): NodeSelector | undefined {
  if (choices.some(({ device }) => device.nodeName !== undefined || device.spec.bindsToNode)) {
    const isThis = { key: 'metadata.name', operator: 'In', values: [node.metadata.name] } as const;
    return { nodeSelectorTerms: [{ matchFields: [isThis] }] };
  }
  const terms = choices.flatMap(({ device }) => device.nodeSelector?.nodeSelectorTerms ?? []);
  const matchFields = distinct(terms.flatMap((term) => term.matchFields ?? []));
  const matchExpressions = distinct(terms.flatMap((term) => term.matchExpressions ?? []));
  if (matchFields.length + matchExpressions.length === 0) return undefined;
  return {
    nodeSelectorTerms: [
      { ...(matchExpressions.length > 0 && { matchExpressions }), ...(matchFields.length > 0 && { matchFields }) },
    ],
  };
}

const distinct = (requirements: readonly NodeSelectorRequirement[]): NodeSelectorRequirement[] =>
  requirements.filter((one, i) => requirements.findIndex((other) => deepEqual(one, other)) === i);
