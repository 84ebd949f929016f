import type { Container, Pod, PodExtendedResourceClaimStatus } from '../../api/core/v1.gen.ts';
import type { DeviceClass, DeviceRequest, ResourceClaim } from '../../api/resource/v1.gen.ts';
import { extendedResourceClaimAnnotation } from '../../api/resource-claims.ts';
import { quantityValue } from '../../schema/quantity.ts';
import { timeToMs } from '../../schema/time.ts';
import type { CycleState } from '../model/cycle-state.ts';

/** Every class can be asked for by such a name. */
const IMPLICIT = 'deviceclass.resource.kubernetes.io/';

export type Mappings = PodExtendedResourceClaimStatus['requestMappings'];
export type ResourceClasses = ReadonlyMap<string, DeviceClass>;

/**
 * Whose devices are given for which extended resource. Of classes with the same one the newest counts, so that one can
 * take the place of another.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/#extended-resource
 */
export function classesByResource(classes: readonly DeviceClass[]): ResourceClasses {
  const created = ({ metadata }: DeviceClass) => timeToMs(metadata.creationTimestamp ?? '1970-01-01T00:00:00Z');
  const lastWins = [...classes].sort((a, b) => created(a) - created(b) || (a.metadata.name < b.metadata.name ? 1 : -1));
  return new Map(
    lastWins.flatMap((one) => {
      const { extendedResourceName } = one.spec;
      const names = [`${IMPLICIT}${one.metadata.name}`, ...(extendedResourceName ? [extendedResourceName] : [])];
      return names.map((name) => [name, one] as const);
    }),
  );
}

const KEY = 'extended resources that are devices';

/** Tells NodeResourcesFit which of a pod's extended resources are devices where a node has none of them itself. */
export const delegate = (state: CycleState, resources: ResourceClasses): void => state.write(KEY, resources);
export const isDelegated = (state: CycleState, resource: string): boolean =>
  state.read<ResourceClasses>(KEY)?.has(resource) ?? false;

/** A name that no claim in the API can have: this one is made when its pod's node is decided. */
const PLACEHOLDER_NAME = '<extended-resources>';

/** The claim for a pod's extended resources, as it would be on a node where these have to be devices. */
export function extendedResourceClaim(
  pod: Pod,
  resources: ResourceClasses,
): { readonly claim: ResourceClaim; readonly mappings: Mappings } {
  const found = [...resources]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, deviceClass]) => requestsFor(pod, name, deviceClass));
  const { name, namespace, uid } = pod.metadata;
  return {
    claim: {
      apiVersion: 'resource.k8s.io/v1',
      kind: 'ResourceClaim',
      metadata: {
        name: PLACEHOLDER_NAME,
        generateName: `${name}-extended-resources-`,
        ...(namespace && { namespace }),
        uid: `${PLACEHOLDER_NAME}${uid}`,
        resourceVersion: '',
        creationTimestamp: '',
        ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true }],
        annotations: { [extendedResourceClaimAnnotation]: 'true' },
      },
      spec: {
        devices: {
          requests: found.flatMap(({ requests }) => requests).sort((a, b) => (a.name < b.name ? -1 : 1)),
        },
      },
      status: {},
    },
    mappings: found.flatMap(({ mappings }) => mappings),
  };
}

interface Need {
  readonly container: string;
  /** Its place among all containers, init containers first, and the resource's among those it requests. */
  readonly name: string;
  readonly count: number;
  /** Ends before the others begin. */
  readonly isBrief: boolean;
}

/**
 * One request for each container that stays. Init containers come one after the other and use the devices of those that
 * come later; one request has what the greediest of them needs beyond that.
 */
function requestsFor(
  { spec }: Pod,
  resource: string,
  { metadata }: DeviceClass,
): { readonly requests: DeviceRequest[]; readonly mappings: Mappings } {
  const inits = spec.initContainers ?? [];
  const needs = [...inits, ...spec.containers].flatMap((container, i) =>
    readNeed(container, i, resource, inits.length),
  );
  const request = (name: string, count: number): DeviceRequest => ({
    name,
    exactly: { deviceClassName: metadata.name, allocationMode: 'ExactCount', count },
  });
  const lasting = needs.filter(({ isBrief }) => !isBrief);
  const mapping = (container: string, requestName: string) => ({
    containerName: container,
    resourceName: resource,
    requestName,
  });
  const mappings = lasting.map(({ container, name }) => mapping(container, name));
  const brief = needs
    .filter(({ isBrief }) => isBrief)
    .map((need) => {
      const lent: string[] = [];
      let missing = need.count;
      for (const other of needs.slice(needs.indexOf(need))) {
        if (missing <= 0) break;
        if (other.isBrief) continue;
        lent.push(other.name);
        missing -= other.count;
      }
      return { ...need, lent, missing };
    });
  const greediest = brief.reduce<(typeof brief)[number] | undefined>(
    (most, need) => (need.missing > Math.max(0, most?.missing ?? 0) ? need : most),
    undefined,
  );
  for (const { container, lent, missing } of brief) {
    mappings.push(...lent.map((name) => mapping(container, name)));
    if (missing > 0 && greediest) mappings.push(mapping(container, greediest.name));
  }
  return {
    requests: [
      ...(greediest ? [request(greediest.name, greediest.missing)] : []),
      ...lasting.map(({ name, count }) => request(name, count)),
    ],
    mappings,
  };
}

function readNeed({ name, resources, restartPolicy }: Container, i: number, resource: string, inits: number): Need[] {
  const requested = resources?.requests ?? {};
  const count = Number(quantityValue(requested[resource] ?? '0'));
  if (count === 0) return [];
  const at = Object.keys(requested).sort().indexOf(resource);
  return [
    { container: name, name: `container-${i}-request-${at}`, count, isBrief: i < inits && restartPolicy !== 'Always' },
  ];
}
