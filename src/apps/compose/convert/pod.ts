import { DOCKER_DNS_ANNOTATION } from '../../../kube/api/contracts/docker-network.ts';
import type {
  Affinity,
  Container,
  PodSpec,
  PodTemplateSpec,
  ResourceRequirements,
  Volume,
} from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Deploy, Healthcheck, Service } from '../model/types.ts';
import { capabilitiesOf, optionAnnotations } from './container-options.ts';
import type { Group } from './groups.ts';
import { hostnameOf, withExtraHosts } from './hosts.ts';
import { objectName, quantity, selectorOf, splitLabels, unlessEmpty } from './manifest.ts';
import { networkLabels } from './networks.ts';
import { exposureOf, PROTOCOLS } from './services.ts';
import { type AnonymousClaimName, containerStorage, POPULATE_CONTAINER } from './storage.ts';

export const PULL_POLICIES = { always: 'Always', missing: 'IfNotPresent', never: 'Never' } as const;
/** A failed startup probe restarts the container, which Compose never does. */
const NEVER_FAILS = 1_000_000;

const PRE_START_CONTAINER = 'pre-start';

/** Whether the init container is a pre_start step of the service. */
export const isPreStartOf = (service: string, container: string): boolean =>
  container === objectName(`${PRE_START_CONTAINER}-${/\d+/.exec(container)?.[0]}-${service}`);

export const isInitContainerName = (name: string): boolean =>
  name.startsWith(POPULATE_CONTAINER) || name.startsWith(`${PRE_START_CONTAINER}-`);

/** Kubernetes would expand $(NAME) and reduce "$$" in commands and variables. */
const literal = (text: string) => text.replace(/\$(?=[$(])/g, '$$$$');
const literals = (words: readonly string[] | undefined) => words && unlessEmpty(words.map(literal));

const VOLUME_GROUP_LABEL = 'compose.skiff.dev/volume-group';

interface Placement {
  readonly claimName: AnonymousClaimName;
  readonly node?: string;
  /** Pods with the same value run on one node. */
  readonly volumeGroup?: string;
}

export function podTemplate(
  project: string,
  { service, members }: Group,
  extraLabels: Record<string, string>,
  { claimName, node, volumeGroup }: Placement,
): Draft<PodTemplateSpec> {
  const { process, security, networking, deploy } = service;
  const { labels, annotations } = splitLabels(new Map(members.flatMap((member) => [...member.labels])));
  const selector = { matchLabels: selectorOf(project, service) };
  const volumes = new Map<string, Draft<Volume>>();
  const restartsAlways = members.some(({ deploy }) => deploy.restart?.when === 'always');
  const parts = members.map((member) => {
    const { mounts, populate } = containerStorage(member, volumes, claimName);
    const mounted = (one: Service) => ({ ...container(one), volumeMounts: unlessEmpty(mounts) });
    const copy = populate && {
      name: populate.name,
      ...imageOf(member),
      ...populate,
      command: literals(populate.command),
    };
    // A container that has completed stays down while the others of its pod run.
    const restartPolicy = restartsAlways && !member.deploy.restart ? ('OnFailure' as const) : undefined;
    return {
      main: { ...mounted(member), restartPolicy },
      init: [...(copy ? [copy] : []), ...preStartSteps(member).map(mounted)],
    };
  });
  const hostname = hostnameOf(networking);
  const together = volumeGroup === undefined ? undefined : { [VOLUME_GROUP_LABEL]: volumeGroup };
  const sysctls = new Map(members.flatMap((member) => [...member.security.sysctls]));
  const spec: Draft<PodSpec> = {
    initContainers: unlessEmpty(parts.flatMap(({ init }) => init)),
    containers: parts.map(({ main }) => main),
    volumes: unlessEmpty([...volumes.values()]),
    ...hostname.spec,
    hostNetwork: networking.mode === 'host' || undefined,
    hostPID: security.hostPid || undefined,
    hostIPC: security.hostIpc || undefined,
    // The sandbox's pause process then is PID 1, and reaps orphans.
    shareProcessNamespace: (process.init && !security.hostPid) || undefined,
    dnsConfig: unlessEmpty({
      searches: unlessEmpty(networking.dnsSearch),
      options: unlessEmpty(
        networking.dnsOptions.map((option) => option.split(':')).map(([name, value]) => ({ name, value })),
      ),
    }),
    securityContext: {
      // Docker confines containers by default, and Kubernetes does not.
      seccompProfile: { type: 'RuntimeDefault' },
      supplementalGroups: unlessEmpty(members.flatMap((member) => member.security.groups)),
      sysctls: unlessEmpty([...sysctls].map(([name, value]) => ({ name, value }))),
    },
    runtimeClassName: service.runtime,
    affinity: affinity(deploy, selector, node, together),
    topologySpreadConstraints: unlessEmpty(
      deploy.spread.map((topologyKey) => ({
        topologyKey,
        maxSkew: 1,
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: selector,
      })),
    ),
    terminationGracePeriodSeconds: Math.max(...members.map((member) => member.process.stopGracePeriod)),
    // Neither exists in Compose, and variables such as REDIS_PORT=tcp://… would confuse applications.
    automountServiceAccountToken: false,
    enableServiceLinks: false,
  };
  const template = {
    metadata: {
      labels: { ...labels, ...selector.matchLabels, ...networkLabels(service), ...extraLabels, ...together },
      annotations: {
        ...(!networking.mode && { [DOCKER_DNS_ANNOTATION]: 'true' }),
        ...hostname.annotations,
        ...annotations,
        ...Object.fromEntries(members.flatMap((member) => [member, ...preStartSteps(member)]).flatMap(annotationsOf)),
      },
    },
    spec,
  };
  return withExtraHosts(
    template,
    members.flatMap((member) => member.networking.extraHosts),
  );
}

const imageOf = ({ image, pullPolicy }: Service) => ({ image, imagePullPolicy: PULL_POLICIES[pullPolicy] });

/** Represents each pre_start step as a service. */
function preStartSteps(service: Service): Service[] {
  const { process, security, networking } = service;
  return service.preStart.map(
    ({ image, command, workingDir = process.workingDir, environment, privileged, runAs }, i) => {
      const { user, userName } = runAs ?? (image ? {} : security);
      return {
        ...service,
        ...(image && image !== service.image && { image, pullPolicy: 'missing' }),
        name: `${PRE_START_CONTAINER}-${i + 1}-${service.name}`,
        process: {
          command,
          workingDir,
          environment: new Map([...process.environment, ...environment]),
          valueless: process.valueless?.filter((name) => !environment.has(name)),
          unsetsValueless: process.unsetsValueless,
          stopGracePeriod: process.stopGracePeriod,
        },
        security: {
          ...security,
          user,
          userName,
          privileged,
          capAdd: [],
          capDrop: [],
          options: [],
          readOnly: undefined,
        },
        networking: { ...networking, expose: [] },
        ports: [],
        healthcheck: undefined,
      };
    },
  );
}

const annotationsOf = (service: Service): [string, string][] => [...service.annotations, ...optionAnnotations(service)];

function container(service: Service): Draft<Container> {
  const { process, security, healthcheck } = service;
  const [command, args] = process.entrypoint?.length === 0 ? [process.command] : [process.entrypoint, process.command];
  const { add, drop } = capabilitiesOf(service);
  const hook = (words: readonly string[] | undefined) => words && { exec: { command: words } };
  return {
    name: objectName(service.name),
    ...imageOf(service),
    command: literals(command),
    args: literals(args),
    workingDir: process.workingDir,
    env: unlessEmpty([...process.environment].map(([name, value]) => ({ name, value: literal(value) }))),
    envFrom: service.proxy && [{ secretRef: { name: service.proxy.secret, optional: true } }],
    ports: unlessEmpty(containerPorts(service)),
    resources: resources(service.deploy),
    ...(healthcheck && probes(healthcheck)),
    lifecycle: unlessEmpty({ postStart: hook(process.postStart), preStop: hook(process.preStop) }),
    securityContext: unlessEmpty({
      runAsUser: security.user?.uid,
      runAsGroup: security.user?.gid,
      privileged: security.privileged,
      readOnlyRootFilesystem: security.readOnly,
      seccompProfile: security.options.includes('seccomp=unconfined') ? { type: 'Unconfined' as const } : undefined,
      appArmorProfile: security.options.includes('apparmor=unconfined') ? { type: 'Unconfined' as const } : undefined,
      allowPrivilegeEscalation: security.options.includes('no-new-privileges') ? false : undefined,
      capabilities: unlessEmpty({ add: unlessEmpty(add), drop: unlessEmpty(drop) }),
    }),
    stdin: process.stdinOpen,
    tty: process.tty,
  };
}

function containerPorts({ ports, networking }: Service): NonNullable<Draft<Container>['ports']> {
  const host = ports.filter((port) => exposureOf(port) === 'host');
  const entries = [
    ...[...networking.expose, ...ports].map(({ target, protocol }) => ({
      containerPort: target,
      protocol: PROTOCOLS[protocol],
    })),
    ...host.map(({ target, protocol, published = target, hostIp }) => ({
      containerPort: target,
      protocol: PROTOCOLS[protocol],
      hostPort: published,
      hostIP: hostIp,
    })),
  ];
  return [...new Map(entries.map((entry) => [`${entry.containerPort}/${entry.protocol}`, entry])).values()];
}

function probes({ command, interval, timeout, retries, startPeriod, startInterval }: Healthcheck): Draft<Container> {
  const check = { exec: { command: literals(command) }, timeoutSeconds: timeout };
  return {
    startupProbe:
      startPeriod > 0 && startInterval < interval
        ? { ...check, periodSeconds: startInterval, failureThreshold: NEVER_FAILS }
        : undefined,
    readinessProbe: { ...check, periodSeconds: interval, failureThreshold: retries },
  };
}

function resources({ limits, reservations }: Deploy): Draft<ResourceRequirements> | undefined {
  const list = (cpu: string | undefined, memory: string | undefined) =>
    unlessEmpty({ ...(cpu && { cpu }), ...(memory && { memory }) });
  const cpus = (amount: number | undefined) => (amount ? `${Math.max(1, Math.round(amount * 1000))}m` : undefined);
  const memory = (amount: number | undefined) => (amount ? quantity(amount) : undefined);
  return unlessEmpty({
    limits: list(cpus(limits.cpus), memory(limits.memory)),
    // Without an explicit request, Kubernetes defaults it to the limit.
    requests: list(
      cpus(reservations.cpus) ?? (limits.cpus ? '0' : undefined),
      memory(reservations.memory) ?? (limits.memory ? '0' : undefined),
    ),
  });
}

function affinity(
  { constraints, onePerNode }: Deploy,
  labelSelector: { matchLabels: Record<string, string> },
  node: string | undefined,
  together: Record<string, string> | undefined,
): Draft<Affinity> | undefined {
  const matchExpressions = constraints.map(({ label, equals, value }) => ({
    key: label,
    operator: equals ? ('In' as const) : ('NotIn' as const),
    values: [value],
  }));
  const term = unlessEmpty({
    matchExpressions: unlessEmpty(matchExpressions),
    matchFields: node ? [{ key: 'metadata.name', operator: 'In' as const, values: [node] }] : undefined,
  });
  return unlessEmpty({
    nodeAffinity: term && { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } },
    podAffinity: together && {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: together } },
      ],
    },
    podAntiAffinity: onePerNode
      ? { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'kubernetes.io/hostname', labelSelector }] }
      : undefined,
  });
}
