import type { EndpointSlice } from '../../../../kube/api/discovery/v1.gen.ts';
import { dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import { Path } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { validateEndpointSlice, validateEndpointSliceUpdate } from '../../validation/networking/endpoints.ts';
import { warnOfEach, warnOfIp } from '../core/ip-warnings.ts';
import { age, UNSET } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { incrementGeneration } from '../shared/spec-and-status.ts';

/** Maximum number of ports or addresses in a table cell. */
const SHOWN = 3;

function list(all: readonly string[]): string {
  const shown = all.slice(0, SHOWN).join(',');
  return all.length > SHOWN ? `${shown} + ${all.length - SHOWN} more...` : shown || UNSET;
}

const HOST_LABEL = 'kubernetes.io/hostname';

/** deprecatedTopology cannot be written any more. Its hostname moves to nodeName. */
function dropTopology(slice: Mutable<EndpointSlice>, old: EndpointSlice | undefined): void {
  if (old && deepEqual(slice.endpoints, old.endpoints)) return;
  const known = new Set((old?.endpoints ?? []).map(({ deprecatedTopology }) => deprecatedTopology?.[HOST_LABEL]));
  for (const endpoint of slice.endpoints ?? []) {
    const node = endpoint.deprecatedTopology?.[HOST_LABEL];
    if (endpoint.nodeName === undefined && node !== undefined && known.has(node)) {
      if (dns1123SubdomainProblems(node).length === 0) endpoint.nodeName = node;
    }
    delete endpoint.deprecatedTopology;
  }
}

const MANAGED_BY = 'endpointslice.kubernetes.io/managed-by';
const controllers = ['endpointslice-controller.k8s.io', 'endpointslicemirroring-controller.k8s.io'];

function* warnings(slice: EndpointSlice, old: EndpointSlice | undefined, minor?: Minor): Steps<string[]> {
  const found: string[] = [];
  const manager = slice.metadata.labels?.[MANAGED_BY] ?? '';
  if (!old && slice.addressType === 'FQDN') found.push('spec.addressType: FQDN endpoints are deprecated');
  if (controllers.includes(manager)) return found;
  for (const [i, { addresses }] of (slice.endpoints ?? []).entries()) {
    const at = Path.of('endpoints').index(i).child('addresses');
    yield* warnOfEach(warnOfIp, addresses, at, found, minor);
  }
  return found;
}

/** https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/ */
export const endpointSlice = define<EndpointSlice>({
  validateCreate: (slice) => validateEndpointSlice(slice),
  validateUpdate: validateEndpointSliceUpdate,
  prepareForCreate: (slice) => {
    slice.metadata.generation = 1;
    dropTopology(slice, undefined);
  },
  prepareForUpdate: (slice, old) => {
    const { metadata, ...content } = slice;
    const { metadata: then, ...before } = old;
    const same = deepEqual(content, before) && deepEqual(metadata.labels ?? {}, then.labels ?? {});
    if (!same) incrementGeneration<EndpointSlice>(slice, old);
    dropTopology(slice, old);
  },
  warnings,
  setDefaults: ({ ports }) => {
    for (const port of ports ?? []) {
      port.name ??= '';
      port.protocol ??= 'TCP';
    }
  },
  tableCells: (slice, now) => [
    slice.metadata.name,
    slice.addressType,
    list((slice.ports ?? []).map(({ name, port }) => (port === undefined ? (name ?? '') : String(port)))),
    list((slice.endpoints ?? []).flatMap(({ addresses }) => addresses ?? [])),
    age(slice, now),
  ],
});
