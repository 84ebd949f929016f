import { controlOf } from '../../../../kube/api/contracts/container-control.ts';
import type {
  Container,
  ContainerStatus,
  Pod,
  PodExtendedResourceClaimStatus,
  PodSpec,
  PodStatus,
  ResourceStatus,
} from '../../../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../../../kube/api/helpers/pod-status.ts';
import {
  atLeast,
  duplicate,
  forbidden,
  forbiddenIf,
  immutable,
  invalid,
  invalidIf,
  maxBytes,
  missingIf,
  oneOf,
  report,
  required,
  unique,
} from '../../../../kube/api/validation/constraints.ts';
import { dnsLabel, dnsSubdomain, ipAddress, qualifiedName, unixId } from '../../../../kube/api/validation/formats.ts';
import {
  at,
  define,
  derived,
  each,
  isEmpty,
  optional,
  orEmpty,
  type Rule,
  rules,
  type Update,
  updateValidator,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { fieldErrors } from '../../../../kube/schema/errors/field-error.ts';
import { contains, hasName, lookupBy, memoized } from '../../../../lib/collections/lookup.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { familyOf, looseAddress } from '../../../../lib/net/ip.ts';
import { extraNodeAllocatableResources } from '../devices/node-resources.ts';
import { annotationUpdate } from './pod-annotations.ts';
import { linuxOnly } from './pod-os.ts';
import { type AnyContainer, someContainer } from './pod-scope.ts';

type PodUpdate = Update<Pod>;
type StatusList = 'containerStatuses' | 'initContainerStatuses' | 'ephemeralContainerStatuses';
type Kind = 'containers' | 'initContainers';

/** The kubelet's condition types, which need no validation. */
const kubeletConditions = new Set([
  'PodScheduled',
  'PodReadyToStartContainers',
  'Initialized',
  'ContainersReady',
  'Ready',
]);
const generation = atLeast(0, 'must be a non-negative integer');
const named = lookupBy<Container>(({ name }) => name);

/** Whether the kubelet starts a container again after this exit code. */
function restarts({ restartPolicy, restartPolicyRules }: Container, spec: PodSpec, exitCode: number): boolean {
  const policy = restartPolicy ?? spec.restartPolicy;
  if (policy === 'OnFailure' ? exitCode !== 0 : policy !== 'Never') return true;
  return (restartPolicyRules ?? []).some(
    ({ exitCodes }) => exitCodes?.operator === (exitCodes?.values?.includes(exitCode) ? 'In' : 'NotIn'),
  );
}

const restartsAll = ({ restartPolicyRules }: AnyContainer) =>
  restartPolicyRules?.some(({ action }) => action === 'RestartAllContainers');

const mayRestartAll = memoized((spec: PodSpec) => someContainer(spec, restartsAll));
const unterminated = lookupBy<ContainerStatus>(({ name, state }) => (state?.terminated ? undefined : name));

const requestedStarts = memoized((pod: PodUpdate['old']) => {
  const statuses = isPodTerminal(pod) ? [] : (pod.status.containerStatuses ?? []);
  const pending = statuses.filter(
    ({ name, restartCount }) => restartCount < (controlOf(pod, name)?.minRestartCount ?? 0),
  );
  return new Set(pending.map(({ name }) => name));
});

/** A container that has ended for good stays terminated. Ephemeral containers, which have no `kind`, never restart. */
function staysTerminated(list: StatusList, kind?: Kind): Rule<PodStatus, PodUpdate> {
  const revived = ({ name, state }: ContainerStatus, status: PodStatus, { old }: PodUpdate): boolean => {
    const { spec } = old;
    if (!state?.terminated || !unterminated(status[list], name)) return false;
    if (!kind) return true;
    // A requested start in a new sandbox also reruns the init containers.
    const requested = requestedStarts(old);
    if (kind === 'containers' ? requested.has(name) : requested.size > 0) return false;
    const container = named(spec[kind], name);
    return !mayRestartAll(spec) && !(container && restarts(container, spec, state.terminated.exitCode));
  };
  return at(
    list,
    derived(
      (_status: unknown, _: unknown, { old }: PodUpdate) => old.status[list],
      each(when(revived, at('state', forbidden('may not be transitioned to non-terminated state')))),
    ),
  );
}

const mappedContainer = (name: string, { object: { spec } }: PodUpdate) =>
  named(spec.containers, name) ?? named(spec.initContainers, name);

const extendedClaim = define<PodExtendedResourceClaimStatus, PodUpdate>(() => ({
  requestMappings: required(
    each(
      {
        containerName: invalidIf(
          (name, _, update) => !mappedContainer(name, update),
          'must match the name of an entry in spec.initContainers.name or spec.containers.name',
        ),
        resourceName: invalidIf((name, { containerName }, update) => {
          const container = mappedContainer(containerName, update);
          return container && container.resources?.requests?.[name] === undefined;
        }, 'must match the extended resource name of an entry in spec.initContainers.resources.requests or spec.containers.resources.requests'),
        requestName: at('../../../requestName', dnsLabel),
      },
      unique(({ containerName, resourceName, requestName }) => `${containerName}/${resourceName}/${requestName}`, {
        containerName: duplicate(),
        resourceName: duplicate(),
        requestName: duplicate(),
      }),
    ),
    'at least one request mapping is required',
  ),
  resourceClaimName: required(dnsSubdomain),
}));

type Address = { readonly ip?: string };

const withIp = lookupBy<Address>(({ ip }) => ip);
const familiesOf = (addresses: readonly Address[]) => addresses.map(({ ip = '' }) => familyOf(looseAddress(ip) ?? ''));

/** At most one address of each family. Stored addresses may stay, even in non-canonical form. */
const addresses = (field: 'podIPs' | 'hostIPs') =>
  rules<readonly Address[], PodUpdate>(
    each({
      ip: orEmpty(when((ip, _, { old }) => !withIp(old.status[field], ip), at('..', ipAddress))),
    }),
    when(
      ({ length }) => length > 1,
      [
        when(
          (all) => familiesOf(all).includes(undefined),
          report((path, all) => {
            const i = familiesOf(all).indexOf(undefined);
            return fieldErrors.internal(
              path,
              `failed to check for dual stack with error:invalid IP[${i}]: ${all[i]?.ip ?? ''}`,
            );
          }),
        ),
        invalidIf(
          (all) => familiesOf(all).sort().join() !== 'IPv4,IPv6',
          'may specify no more than one IP for each IP family',
          (all) => all.map(({ ip = '' }) => ({ IP: ip })),
        ),
      ],
    ),
  );

const users = define<readonly ContainerStatus[], PodUpdate>(() =>
  each({
    user: {
      linux: whenParent((_, { object }) => object.spec.os?.name === 'windows', linuxOnly, {
        uid: unixId,
        gid: unixId,
        supplementalGroups: each(unixId),
      }),
    },
  }),
);

const claimKeys = memoized(({ resources }: Container) =>
  (resources?.claims ?? []).map(({ name, request }) => `claim:${name}${request ? `/${request}` : ''}`),
);

/** The context is the container that the status is of, if the spec has it. */
const deviceHealth = define<ResourceStatus, Container | undefined>(() => ({
  name: when(
    (name) => name.startsWith('claim:'),
    invalidIf(
      (name, _, container) => container && !contains(claimKeys(container), name),
      "must match one of the container's resource claims in a format 'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty",
    ),
    invalidIf(
      (name, _, container) => container && container.resources?.requests?.[name] === undefined,
      "must match one of the container's resource requests",
    ),
  ),
  resources: each({
    health: orEmpty(oneOf('Healthy', 'Unhealthy', 'Unknown')),
    message: [missingIf(isEmpty, 'must be non-empty if specified'), maxBytes(1024)],
    resourceID: unique(),
  }),
}));

/** From 1.37, a status may also name the claim that the scheduler made for the container's extended resources. */
function withExtendedClaims(
  container: Container | undefined,
  { object, minor = baselineMinor }: PodUpdate,
): Container | undefined {
  const extended = object.status.extendedResourceClaimStatus;
  if (!container || !extended || minor < 37) return container;
  const claims = (mappingsByContainer(extended).get(container.name) ?? [])
    .filter(({ resourceName }) => (container.resources?.requests?.[resourceName] ?? '0') !== '0')
    .map(({ requestName }) => ({ name: extended.resourceClaimName, request: requestName }));
  return {
    ...container,
    resources: { ...container.resources, claims: [...(container.resources?.claims ?? []), ...claims] },
  };
}

const mappingsByContainer = memoized(({ requestMappings }: PodExtendedResourceClaimStatus) =>
  Map.groupBy(requestMappings ?? [], ({ containerName }) => containerName),
);

const devices = (kind: Kind): Rule<readonly ContainerStatus[], PodUpdate> =>
  each({
    allocatedResourcesStatus: withContext(
      (_: unknown, { name }: ContainerStatus, update: PodUpdate) =>
        withExtendedClaims(named(update.object.spec[kind], name), update),
      each(deviceHealth),
    ),
  });

export const validatePodStatusUpdate = updateValidator<Pod>(() => [
  annotationUpdate,
  {
    status: [
      {
        conditions: each({
          observedGeneration: generation,
          type: when((type) => !kubeletConditions.has(type), at('../Type', qualifiedName)),
        }),
        nominatedNodeName: when(
          (name, _, { old }) => name && name !== old.status.nominatedNodeName,
          [
            dnsSubdomain,
            forbiddenIf(
              (_name, _, { old }) => old.spec.nodeName,
              'may not be set on pods that are already bound to a node',
            ),
          ],
        ),
        observedGeneration: generation,
        qosClass: orEmpty(immutable(({ old }) => old.status.qosClass ?? '')),
      },
      staysTerminated('containerStatuses', 'containers'),
      staysTerminated('initContainerStatuses', 'initContainers'),
      staysTerminated('ephemeralContainerStatuses'),
      {
        resourceClaimStatuses: each({
          name: [
            invalidIf(
              (name, _, { object }) => !hasName(object.spec.resourceClaims, name),
              'must match the name of an entry in `spec.resourceClaims`',
            ),
            unique(),
          ],
          resourceClaimName: dnsSubdomain,
        }),
        extendedResourceClaimStatus: extendedClaim,
        extraNodeAllocatableResources,
        podIPs: addresses('podIPs'),
        hostIPs: [
          when(
            ([first], { hostIP = '' }) => first && first.ip !== hostIP,
            at(
              '../hostIPs[0].ip',
              invalid('must be equal to `hostIP`', ([first]) => first?.ip ?? ''),
            ),
          ),
          addresses('hostIPs'),
        ],
        containerStatuses: [users, devices('containers')],
        initContainerStatuses: [users, devices('initContainers')],
        ephemeralContainerStatuses: [
          users,
          each({ allocatedResourcesStatus: optional(forbidden('must not be specified in container status')) }),
        ],
      },
    ],
  },
]);
