import type { Container, ResourceFieldSelector } from '../../../src/kube/api/core/v1.gen.ts';
import { allContainers, isSidecar } from '../../../src/kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../../src/kube/api/helpers/pod-resources.ts';
import { quantityMillis, quantityUnits } from '../../../src/kube/schema/scalars/quantity.ts';
import { allocatableMemory } from '../machine.ts';
import { isLogStart, isMountPoint, mountAt } from './behaviour.ts';
import {
  type Context,
  containerOf,
  type Difference,
  derived,
  ENDED,
  either,
  fits,
  is,
  type KnownDifference,
  LOST,
  nameIn,
  onlyPeer,
  onlySkiff,
  statusOf,
  withHostPort,
} from './rules.ts';

/** Whether the fact shows this limit of the pod in its cgroup, or in the size of a tmpfs. 0 is no limit. */
function showsLimit(
  { fact, peer = '', skiff }: Difference,
  { pod, machines }: Context,
  resource: string,
  millis: number,
): boolean {
  if (resource === 'cpu')
    return (
      /^cgroup\.cpu\.(cfs_quota_us|max)$/.test(fact) &&
      fits(skiff?.split(' ')[0], millis ? `${millis * 100}` : /^(-1|max)$/)
    );
  const bytes = Math.ceil(millis / 1000);
  if (fact.startsWith('cgroup.memory.')) return fits(skiff, bytes ? `${bytes - (bytes % 4096)}` : /^(9223\d{15}|max)$/);
  const own = (pod.spec.volumes ?? []).map(({ emptyDir }) => quantityUnits(emptyDir?.sizeLimit));
  const sizes = [bytes || allocatableMemory(machines.skiff), ...own.filter(Boolean)];
  return (
    /^inside \S+ mount /.test(fact) &&
    sizes.some((size) => skiff === peer.replace(/size=\d+/g, `size=${Math.ceil(size / 4096) * 4}`))
  );
}

const selectorsIn = (part: unknown): ResourceFieldSelector[] =>
  (JSON.stringify(part ?? {}).match(/(?<="resourceFieldRef":)\{.*?\}/g) ?? []).map((json) => JSON.parse(json));

function namesMissingLimit({ containerName, resource }: ResourceFieldSelector, { pod }: Context): boolean {
  const limits = allContainers(pod).find(({ name }) => name === containerName)?.resources?.limits;
  return resource.startsWith('limits.') && !quantityMillis(limits?.[resource.replace('limits.', '')]);
}

/** What the downward API gives for a container without that limit, as a pattern. */
function defaultLimit({ resource, divisor }: ResourceFieldSelector, { pod, machines }: Context): string {
  const name = resource.replace('limits.', '');
  if (name === 'ephemeral-storage') return '[1-9]\\d*';
  const ofNode = { cpu: machines.skiff.cpus, memory: allocatableMemory(machines.skiff) }[name] ?? 0;
  return String(
    Math.ceil(
      (quantityMillis(pod.spec.resources?.limits?.[name]) || ofNode * 1000) / (quantityMillis(divisor) || 1000),
    ),
  );
}

/** Faults of Kubernetes that Skiff does not copy. */
export const faultsOfThePeer: readonly KnownDifference[] = [
  {
    reason: 'Kubernetes limits a pod with an unlimited init container, if a sidecar before it has a limit',
    matches: (difference, context) =>
      ['cpu', 'memory'].some((resource) => {
        const { initContainers = [], resources } = context.pod.spec;
        const isLimited = (one: Container) => quantityMillis(one.resources?.limits?.[resource]) > 0;
        const isUnlimited = initContainers.some(
          (one, i) => !isLimited(one) && initContainers.slice(0, i).filter(isSidecar).some(isLimited),
        );
        return isUnlimited && !resources?.limits?.[resource] && showsLimit(difference, context, resource, 0);
      }),
  },
  {
    reason:
      "Kubernetes gives 0 for a missing limit of an init container that a variable or file names, instead of the node's",
    matches: ({ fact, peer = '', skiff = '' }, context) => {
      if (!/^(CreateContainer \S+\.config\.(envs|args|command)|inside \S+ (variable|content|arguments))/.test(fact))
        return false;
      const { spec } = context.pod;
      const amounts = selectorsIn([containerOf(fact, context), spec.volumes])
        .filter(({ containerName }) => spec.initContainers?.some(({ name }) => name === containerName))
        .filter((selector) => namesMissingLimit(selector, context))
        .map((selector) => defaultLimit(selector, context));
      return (
        new RegExp(
          `^${peer
            .split(/(?<!\d)0(?!\d)/)
            .map((text) => text.replace(/\W/g, '\\$&'))
            .join(`(${['0', ...amounts].join('|')})`)}$`,
        ).test(skiff) && amounts.length > 0
      );
    },
  },
  {
    reason:
      "For a missing limit, Kubernetes writes the node's amount to a file, and the pod's limit only to a variable",
    when: ({ pod }) => pod.spec.resources?.limits !== undefined,
    matches: ({ fact, peer, skiff }, context) =>
      /^inside \S+ content /.test(fact) &&
      Number(skiff) < Number(peer) &&
      selectorsIn(context.pod.spec.volumes).some(
        (selector) =>
          /^limits\.(cpu|memory)/.test(selector.resource) &&
          namesMissingLimit(selector, context) &&
          skiff === defaultLimit(selector, context),
      ),
  },
  {
    reason: 'Kubernetes leaves the reason ContainersNotReady on a pod that fails by its deletion before it has started',
    when: ({ pod, peer }) =>
      peer['status.phase'] === 'Failed' &&
      pod.metadata.deletionTimestamp !== undefined &&
      pod.spec.containers.some(({ name }) => !(`StartContainer ${name}#0.called` in peer)),
    matches: either(
      is(/^status\.conditions\[\w*Ready\]\.reason$/, 'ContainersNotReady', 'PodFailed'),
      is(/^status\.conditions\[\w*Ready\]\.message$/, /^containers with unready status/, undefined),
    ),
  },
  {
    reason: "Kubernetes removes a container's previous instance sooner, and its log and last state with it",
    matches: either(
      ({ fact, peer, skiff }, context) =>
        /^logs\..*&previous=true$/.test(fact) &&
        fits(
          peer,
          /^(unable to retrieve container logs|previous terminated container|failed to try resolving symlinks)/,
        ) &&
        isLogStart(skiff, fact, context),
      ({ fact, peer, skiff }, context) =>
        /^status\.\S+\.message$/.test(fact) &&
        containerOf(fact, context)?.terminationMessagePolicy === 'FallbackToLogsOnError' &&
        fits(peer, /^Error on reading termination message from logs/) &&
        fits(skiff, /(exiting|terminated|shown)\r?\n$/),
      ({ fact, peer, skiff = '' }, context) =>
        (/Succeeded|Failed/.test(context.peer['status.phase'] ?? '') ||
          context.steps.some((step) => step.do === 'kill the sandbox')) &&
        !peer &&
        fact.includes('.lastState.') &&
        !statusOf(fact, context.peer, 'lastState.terminated.reason') &&
        `CreateContainer ${nameIn(fact)}#1.called` in context.peer &&
        ENDED.test(`${fact}=${skiff}`),
    ),
  },
  {
    reason: "Kubernetes hides a volume's items that lie below another container's mount point",
    matches: ({ fact, peer, skiff = '' }, context) => {
      const [, up = '', item = ''] = /^l.* -> '((?:\.\.\/)*)\.\.data\/(.+)'$/.exec(skiff) ?? [];
      const [top = '', ...below] = item.split('/');
      const isLinkToItem =
        /^inside \S+ file /.test(fact) && fact.endsWith(`/${item}`) && up === '../'.repeat(below.length);
      // The mount point itself stands where the link to the item's directory belongs.
      return isLinkToItem && isMountPoint(top, context) && fits(peer, below.length > 0 ? undefined : /^d/);
    },
  },
  {
    reason: 'Kubernetes tries to read a directory that is mounted at the path of the termination message',
    matches: derived(/^status\.\S+\.message$/, (text, context, fact) =>
      mountAt(containerOf(fact, context)?.terminationMessagePath ?? '', fact, context)
        ? text.replace(/(: )?Error on reading termination log (ROOT\/pods\/UID\/volume|\/var\/lib\/host-paths\/).*/, '')
        : text,
    ),
  },
  {
    reason: "Kubernetes finds no address for the HTTP hook of a pod on the host's network",
    when: ({ pod }) => pod.spec.hostNetwork === true && pod.metadata.deletionTimestamp !== undefined,
    matches: (difference, context) => {
      const hook = containerOf(difference.fact, context)?.lifecycle?.preStop?.httpGet;
      // The rest of the path may be escaped in several ways.
      const start = /^\/\w*/.exec(new URL(hook?.path ?? '', 'http://pod').pathname)?.[0];
      const request = new RegExp(`^inside \\S+ served GET ${start}(?!\\w|.*kube-probe)`);
      return !!hook && either(onlyPeer(/^event Warning FailedPreStopHook /), onlySkiff(request))(difference, context);
    },
  },
  {
    reason: "If a probe ends a pod's last container for good, Kubernetes names no probe and ignores its grace period",
    when: ({ pod }) => pod.spec.restartPolicy === 'Never',
    matches: ({ fact, peer, skiff }, context) =>
      (['liveness', 'startup'] as const).some((kind) => {
        const name = nameIn(fact);
        const killed = `event Normal Killing ${name}: Container ${name} failed ${kind} probe`;
        const probe = containerOf(fact, context)?.[`${kind}Probe`];
        if (!probe || !context.skiff[killed]) return false;
        if (fact === `StopContainer ${name}#0`)
          return Number(skiff) === Math.max(2, Number(probe.terminationGracePeriodSeconds));
        return fact === (peer ? `event Normal Killing ${name}: Stopping container ${name}` : killed);
      }),
  },
  {
    // The status manager's TerminatePod replaces every waiting state.
    reason: 'At the deadline, Kubernetes reports a container in backoff as lost, and its real exit as the last state',
    matches: ({ fact, skiff }, { pod, peer }) => {
      const [, status, field] = /^(status\.\w+\[[^\]]+\])\.state\.terminated\.(\w+)$/.exec(fact) ?? [];
      return (
        pod.status?.reason === 'DeadlineExceeded' &&
        peer[`${status}.state.terminated.reason`] === 'ContainerStatusUnknown' &&
        `${status}.lastState.terminated.containerID` in peer &&
        peer[`${status}.lastState.terminated.${field}`] === skiff
      );
    },
  },
  {
    reason: 'Kubernetes ignores the host ports of sidecars',
    matches: derived(/\.portMappings$/, (list, { pod }) => {
      const ports = (pod.spec.initContainers ?? []).filter(isSidecar).flatMap(({ ports = [] }) => ports);
      const added = ports.flatMap(({ protocol, containerPort, hostPort, hostIP = '' }) =>
        hostPort ? { protocol, containerPort, hostPort, hostIp: hostIP } : [],
      );
      return JSON.stringify([...withHostPort(list), ...added]);
    }),
  },
  {
    reason:
      "With an empty spec.resources, Kubernetes 1.34 takes a pod for BestEffort, and leaves out its cgroup's limits",
    when: ({ pod }) => pod.spec.resources !== undefined && pod.status?.qosClass === 'BestEffort',
    matches: either(
      derived(/^cgroup\.cpu\.shares$/, (_, { pod }) =>
        String(Math.floor(quantityMillis(podTotals(pod.spec, 'requests').cpu) * 1.024)),
      ),
      (difference, context) =>
        ['cpu', 'memory'].some((resource) =>
          showsLimit(difference, context, resource, quantityMillis(podTotals(context.pod.spec, 'limits')[resource])),
        ),
    ),
  },
  {
    reason:
      'Kubernetes leaves a container waiting in an ended pod if it is ephemeral, the deadline has passed, or a sidecar has ended',
    when: ({ peer }) => /Succeeded|Failed/.test(peer['status.phase'] ?? ''),
    matches: ({ fact, skiff }, { pod, peer, skiff: ours }) => {
      const isLeft =
        fact.startsWith('status.ephemeral') ||
        pod.status?.reason === 'DeadlineExceeded' ||
        pod.spec.initContainers?.some(isSidecar);
      if (
        !isLeft ||
        !statusOf(fact, peer, 'state.waiting.reason') ||
        statusOf(fact, ours, 'state.terminated.reason') !== LOST.reason
      )
        return false;
      if (fact.startsWith('logs.')) return fits(skiff, /^container "\S+" in pod "\S+" is terminated$/);
      return fact.includes('].state.') && skiff === LOST[fact.split('.state.terminated.')[1] ?? ''];
    },
  },
];
