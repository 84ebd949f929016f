import type {
  Container,
  ContainerResizePolicy,
  EphemeralContainer,
  PodSpec,
} from '../../../../kube/api/core/v1.gen.ts';
import {
  forbidden,
  invalidIf,
  isGiven,
  maxItems,
  notFound,
  oneOf,
  present,
  required,
  unique,
  uniqueIn,
} from '../../../../kube/api/validation/constraints.ts';
import { dnsLabel, portName, portNumber, protocol } from '../../../../kube/api/validation/formats.ts';
import { claimReferences, containerResourceName, resourceLists } from '../../../../kube/api/validation/resources.ts';
import {
  at,
  define,
  derived,
  each,
  firstError,
  optional,
  orEmpty,
  type Rule,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { hasName } from '../../../../lib/collections/lookup.ts';
import { envSource, envVar } from './pod-environment.ts';
import { volumeDevices, volumeMounts } from './pod-mounts.ts';
import { probesAndHooks } from './pod-probes.ts';
import type { AnyContainer, PodScope } from './pod-scope.ts';
import { containerSecurity } from './pod-security.ts';

export const pullPolicy = oneOf('Always', 'IfNotPresent', 'Never');

/** For pods only: templates that old clients wrote may have padded images. */
export const unpaddedImage = define<string>(() =>
  invalidIf((image) => image.trim() !== image, 'must not have leading or trailing whitespace'),
);

const resizePolicy = define<ContainerResizePolicy, PodScope>(() => [
  unique(({ resourceName }) => resourceName),
  {
    resourceName: at('../..', required(oneOf('cpu', 'memory'))),
    restartPolicy: at(
      '../..',
      required(oneOf('NotRequired', 'RestartContainer')),
      invalidIf(
        (policy, _, { spec }) => spec.restartPolicy === 'Never' && policy !== 'NotRequired',
        "must be 'NotRequired' when pod `restartPolicy` is 'Never'",
      ),
    ),
  },
]);

const container = define<AnyContainer, PodScope>(() => ({
  name: required(dnsLabel),
  image: required(),
  terminationMessagePolicy: required(oneOf('File', 'FallbackToLogsOnError')),
  ports: each({
    name: optional(firstError(portName, unique())),
    containerPort: required(portNumber),
    hostPort: optional(portNumber),
    protocol: required(protocol),
  }),
  env: each(envVar),
  envFrom: each(envSource),
  volumeMounts,
  volumeDevices,
  imagePullPolicy: required(pullPolicy),
  resources: [resourceLists(containerResourceName), { claims: claimReferences }],
  resizePolicy: each(resizePolicy),
  securityContext: containerSecurity,
}));

const uniqueName = define<string, PodScope>(() =>
  whenParent(
    (_, { spec }) => spec.containers?.length !== 1 || spec.initContainers || spec.ephemeralContainers,
    uniqueIn(({ containerNames }) => containerNames),
  ),
);

const policyForRules = define<Container>(() =>
  when(({ restartPolicyRules }) => restartPolicyRules?.length, {
    restartPolicy: present('must specify restartPolicy when restart rules are used'),
  }),
);

const restartRules = define<Container>(() => [
  policyForRules,
  {
    restartPolicy: oneOf('Always', 'Never', 'OnFailure'),
    restartPolicyRules: [
      maxItems(20),
      each({
        action: orEmpty(oneOf('Restart', 'RestartAllContainers')),
        exitCodes: required({ operator: orEmpty(oneOf('In', 'NotIn')), values: maxItems(255) }, 'must be specified'),
      }),
    ],
  },
]);

const hasHostPort = ({ ports }: Container) => ports?.some(({ hostPort }) => hostPort);

/** For containers that run at the same time. */
const distinctHostPorts = define<readonly Container[]>(() =>
  when(
    (containers) => containers.some(hasHostPort),
    withContext(
      () => new Set<unknown>(),
      each({
        ports: each({
          hostPort: optional(
            uniqueIn(
              (taken) => taken,
              (port, { protocol, hostIP = '' }) => `${protocol}/${hostIP}/${port}`,
            ),
          ),
        }),
      }),
    ),
  ),
);

export const containers = define<readonly Container[], PodScope>(() =>
  required([each(container, { name: uniqueName }, probesAndHooks, restartRules), distinctHostPorts]),
);

const sidecarsOnly = define<unknown>(() =>
  forbidden('may not be set for init containers without restartPolicy=Always'),
);

export const restartsOnResize = ({ restartPolicy, resizePolicy }: Container) =>
  restartPolicy !== 'Always' && resizePolicy?.some((policy) => policy.restartPolicy === 'RestartContainer');

export const RESTARTS_ON_RESIZE = "must not be set to 'RestartContainer' for non-sidecar initContainers";

export const initContainers = define<readonly Container[], PodScope>(() =>
  each(
    container,
    when(({ restartPolicy }) => restartPolicy === undefined, policyForRules, restartRules),
    { name: optional(uniqueName) },
    // Each runs alone, so Kubernetes reports its ports at index 0.
    at(
      '..',
      derived((one) => [one], distinctHostPorts),
    ),
    when(({ restartPolicy }) => restartPolicy === 'Always', probesAndHooks, {
      lifecycle: sidecarsOnly,
      livenessProbe: sidecarsOnly,
      readinessProbe: sidecarsOnly,
      startupProbe: sidecarsOnly,
      resizePolicy: each({
        restartPolicy: invalidIf((policy) => policy === 'RestartContainer', RESTARTS_ON_RESIZE),
      }),
    }),
  ),
);

const notEphemeral = define<unknown>(() => forbidden('cannot be set for an Ephemeral Container'));

const unsupportedOnEphemeral = (...fields: readonly (keyof EphemeralContainer)[]) =>
  fields.map((field): Rule<EphemeralContainer> => when((one) => isGiven(one, field), at(field, notEphemeral)));

const isTarget = (target: string, spec: PodSpec) =>
  [spec.containers, spec.initContainers].some((list) => hasName(list, target));

export const ephemeralContainers = define<readonly EphemeralContainer[], PodScope>(() =>
  each(
    container,
    {
      image: unpaddedImage,
      name: uniqueName,
      targetContainerName: when((target, _, { spec }) => target && !isTarget(target, spec), notFound),
    },
    unsupportedOnEphemeral('ports'),
    {
      resources: when(
        (resources) => isGiven(resources, 'limits') || isGiven(resources, 'requests') || isGiven(resources, 'claims'),
        notEphemeral,
      ),
    },
    unsupportedOnEphemeral('resizePolicy', 'restartPolicy', 'restartPolicyRules'),
    unsupportedOnEphemeral('livenessProbe', 'readinessProbe', 'startupProbe', 'lifecycle'),
    { volumeMounts: each({ subPath: optional(notEphemeral), subPathExpr: optional(notEphemeral) }) },
  ),
);
