import {
  LOAD_BALANCER_FINALIZER as FINALIZER,
  LOAD_BALANCER_NODE_ANNOTATION as HOLDER,
  LOAD_BALANCER_OWNER_ANNOTATION as OWNER,
  wantsLoadBalancer,
} from '../../../kube/api/contracts/load-balancer.ts';
import type { Service } from '../../../kube/api/core/v1.gen.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import type { Mutable } from '../../../kube/api/machinery/resource.ts';
import { loopbackUser } from '../../../kube/component-base/authentication/user.ts';
import { splitServiceAccountUsername } from '../../../kube/component-base/authentication/users.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { mutableOf, objectOf, oldObjectOf } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

/**
 * Treats the load balancer's annotations as status: a write to the Service itself leaves them as they are. With them, a
 * Service's author could make a node reject all connections, or keep an address that the controller would withdraw.
 * Also records when another load balancer takes a Service, because only admission knows who writes.
 */
export const loadBalancerProtection = (): AdmissionPlugin => ({
  name: 'LoadBalancerProtection',
  handles: (operation, group, resource, subresource) =>
    (operation === 'CREATE' || operation === 'UPDATE') &&
    group === '' &&
    resource === 'services' &&
    (subresource === '' || subresource === 'status'),
  admit(request) {
    if (request.target.subresource === '') for (const key of [HOLDER, OWNER]) keepAnnotation(request, key);
    else if (request.context.user.name !== loopbackUser.name) recordOwner(request);
  },
});

function keepAnnotation(request: AdmissionRequest, key: string): void {
  const service = mutableOf<Service>(request);
  const [given, stored] = [service, request.oldObject].map((one) => one?.metadata.annotations?.[key]);
  if (given === stored) return;
  if (given !== undefined)
    request.context.warn(`metadata.annotations[${key}]: ignored; only the load balancer controller sets it`);
  setAnnotation(service, key, stored);
}

function setAnnotation({ metadata }: Mutable<Service>, key: string, value: string | undefined): void {
  const { [key]: _, ...others } = metadata.annotations ?? {};
  if (value !== undefined) metadata.annotations = { ...others, [key]: value };
  else if (Object.keys(others).length > 0) metadata.annotations = others;
  else delete metadata.annotations;
}

/** What a load balancer writes. MetalLB and Cilium adopt an address of their pools as it is, and only mark the Service. */
const claimOf = ({ metadata, status }: Service) => [
  status?.loadBalancer?.ingress ?? [],
  metadata.annotations?.['metallb.io/ip-allocated-from-pool'] ??
    metadata.annotations?.['metallb.universe.tf/ip-allocated-from-pool'],
  findCondition(status?.conditions, 'cilium.io/IPAMRequestSatisfied')?.status === 'True',
];

function recordOwner(request: AdmissionRequest): void {
  const [service, old] = [mutableOf<Service>(request), oldObjectOf<Service>(request)];
  // Removing the annotation returns the Service to Skiff.
  if (service.metadata.annotations?.[OWNER] !== undefined) keepAnnotation(request, OWNER);
  if (!wantsLoadBalancer(old) || deepEqual(claimOf(old), claimOf(objectOf<Service>(request)))) return;
  const { name } = request.context.user;
  const isAssigned = old.metadata.annotations?.[HOLDER] !== undefined;
  // A test that plays the cloud provider, where Skiff assigns nothing, finds its Service as in Kubernetes.
  if (!isAssigned && !splitServiceAccountUsername(name)) return;
  setAnnotation(service, OWNER, name);
  if (!isAssigned) return;
  // In the same write, or the node that holds Skiff's address would take the other's too.
  setAnnotation(service, HOLDER, undefined);
  const finalizers = service.metadata.finalizers?.filter((finalizer) => finalizer !== FINALIZER) ?? [];
  if (finalizers.length > 0) service.metadata.finalizers = finalizers;
  else delete service.metadata.finalizers;
}
