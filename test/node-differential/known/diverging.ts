import type { Container } from '../../../src/kube/api/core/v1.gen.ts';
import { invalidRates } from '../../../src/kube/api/helpers/bandwidth.ts';
import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../../src/kube/api/helpers/pod-resources.ts';
import { quantityUnits } from '../../../src/kube/schema/scalars/quantity.ts';
import {
  containersHeldBy,
  failingWith,
  rejectedByPeer,
  rejectedBySkiff,
  rejectionBy,
  sandboxHeldBy,
} from './progress.ts';
import {
  ANY,
  type Context,
  containerOf,
  derived,
  either,
  fits,
  has,
  is,
  type KnownDifference,
  LOST,
  onlyPeer,
  onlySkiff,
  statusOf,
} from './rules.ts';

/** Whether the pod asks for what Skiff has refused it for, and the machine gives cause. */
function deservesRefusal({ pod, peer, skiff }: Context): boolean {
  const spec = JSON.stringify(pod.spec);
  const isPeerHeld = !Object.keys(peer).some((fact) => fact.startsWith('CreateContainer '));
  const causes: Record<string, boolean> = {
    EmptyDirMediumNotSupported: /"medium":"(?!Memory"|HugePages)/.test(spec),
    UserNamespacesNotSupported: pod.spec.hostUsers === false && isPeerHeld,
    RecursiveReadOnlyNotSupported:
      spec.includes('"recursiveReadOnly":"Enabled"') && (isPeerHeld || has(peer, /failed to resolve recursive/)),
    AppArmor: /"appArmorProfile":\{"type":"(?!Unconfined)/.test(spec) && 'status.reason' in peer,
    SupplementalGroupsPolicyNotSupported:
      spec.includes('"supplementalGroupsPolicy":"Strict"') && 'status.reason' in peer,
  };
  return (
    causes[skiff['status.reason'] ?? ''] === true &&
    fits(skiff['status.message'], /^Pod was rejected: (Cannot enforce|.* is not supported on this node)/)
  );
}

/** The peer cannot start a container for this error, and Skiff has started it. */
const startsDespite = (error: RegExp) => (context: Context) =>
  failingWith(error, 'peer', context).some((name) => {
    const shows = (state: string) => has(context.skiff, new RegExp(`\\[${name}\\]\\.state\\.${state}`));
    return shows('\\w+\\.startedAt=') && !shows('waiting');
  });

/** Skiff refuses a container with this error, and each such container has what its message names. */
const refusesOnly =
  (error: RegExp, hasCause: (container: Container, message: string) => boolean) => (context: Context) => {
    const refused = failingWith(error, 'skiff', context).map((name) => `logs.${name}`);
    return (
      refused.length > 0 &&
      refused.every((fact) => {
        const container = containerOf(fact, context);
        return !!container && hasCause(container, statusOf(fact, context.skiff, 'state.waiting.message') ?? '');
      })
    );
  };

const HUGE_QUOTA = /cpu\.cfs_quota_us.{0,2}: invalid argument/i;
const NO_MOUNT_POINT =
  /OCI runtime create failed: .*mount.* to .*(No such file|Not a directory|read-only file system)/i;
const NOT_UTF8 = /string field contains invalid UTF-8/;
const BINARY = /^couldn't use key \S+ in Secret \S+\/binary: a variable cannot hold binary data/;
const NO_USER = /^event Warning FailedCreatePodSandBox .* is specified without user/;

const awaitsVolumes = ({ peer, skiff }: Context) =>
  peer['status.phase'] === 'Pending' && [peer, skiff].every((facts) => has(facts, /^event Warning FailedMount /));
const newestGeneration = derived(/^status\.(\S+\.)?observedGeneration$/, (_, { pod }) =>
  String(pod.metadata.generation),
);

/** Skiff's request has the new memory limit, and otherwise the values that the container was created with. */
const resizeRequest = derived(/^UpdateContainerResources /, (_, context, fact) => {
  const { limits } = containerOf(fact, context)?.resources ?? {};
  if (fact.endsWith('.memoryLimitInBytes')) return String(quantityUnits(limits?.memory));
  return context.skiff[
    fact.replace('UpdateContainerResources', 'CreateContainer').replace('.linux.', '.config.linux.resources.')
  ];
});

/** After one of these the pods are in different states. The rest of that step is compared, but no later step. */
export const diverging: readonly KnownDifference[] = [
  {
    reason: 'A critical pod for which no preemption makes room is rejected for the resource that it lacks',
    when: ({ peer, skiff }) => {
      const resource = /^Pod was rejected: Node didn't have enough resource: (\S+),/.exec(
        skiff['status.message'] ?? '',
      )?.[1];
      return (
        skiff['status.reason'] === `OutOf${resource}` &&
        fits(peer['status.message'], new RegExp(`no set of running pods found to reclaim.*res: ${resource},`))
      );
    },
    matches: either(rejectionBy('peer'), rejectionBy('skiff')),
  },
  {
    reason: 'A pod that asks for what the node cannot enforce is refused, before any other reason',
    when: (context) => deservesRefusal(context) && context.peer['status.reason'] !== context.skiff['status.reason'],
    matches: either(rejectionBy('skiff'), rejectedBySkiff),
  },
  {
    reason: "A pod's AppArmor profile needs no AppArmor if every container overrides it with Unconfined",
    when: ({ pod, peer, skiff }) =>
      peer['status.reason'] === 'AppArmor' &&
      !skiff['status.reason'] &&
      !skiff['status.message'] &&
      allContainers(pod).every(({ securityContext }) => securityContext?.appArmorProfile?.type === 'Unconfined'),
    matches: (difference, context) =>
      /^CreateContainer \S+\.apparmor\./.test(difference.fact)
        ? difference.skiff === 'Unconfined'
        : either(rejectionBy('peer'), rejectedByPeer)(difference, context),
  },
  {
    reason: 'A pod with runAsGroup and no runAsUser starts, where containerd 1.6 refuses the sandbox of Kubernetes',
    when: ({ pod, peer, skiff }) =>
      has(peer, NO_USER) &&
      !has(skiff, /^event Warning FailedCreatePodSandBox /) &&
      skiff['status.podIP'] === (pod.spec.hostNetwork ? skiff['status.hostIP'] : 'POD_IP'),
    matches: either(onlyPeer(NO_USER), onlyPeer(/^RunPodSandbox \S+\.runAsGroup\.value$/), sandboxHeldBy('peer')),
  },
  {
    reason: 'A NUL in a Secret is refused for a variable. Kubernetes 1.34 fails later, or cuts the value',
    when: refusesOnly(BINARY, ({ env = [] }, message) =>
      env.some(({ valueFrom }) => {
        const { name, key } = valueFrom?.secretKeyRef ?? {};
        return name === 'binary' && message.includes(` key ${key} in `);
      }),
    ),
    matches: containersHeldBy('skiff', BINARY),
  },
  {
    reason:
      'Bytes of a Secret that are not UTF-8 are replaced, as in later versions. Kubernetes 1.34 cannot create the container',
    when: startsDespite(NOT_UTF8),
    matches: containersHeldBy('peer', NOT_UTF8),
  },
  {
    reason: 'A volume is mounted inside a read-only one that lacks the mount point, where Kubernetes fails',
    when: startsDespite(NO_MOUNT_POINT),
    matches: containersHeldBy('peer', NO_MOUNT_POINT),
  },
  {
    reason: 'Kubernetes cannot start a container whose CPU limit is beyond the largest quota of the kernel',
    when: startsDespite(HUGE_QUOTA),
    matches: either(
      is(/\.cpuQuota$|^cgroup\.cpu\.cfs_quota_us$/, /^(\d{14,}|-1)$/, '100000000000'),
      containersHeldBy('peer', HUGE_QUOTA),
    ),
  },
  {
    reason: 'With an invalid bandwidth annotation, Kubernetes creates a sandbox that containerd cannot remove',
    when: ({ pod, skiff }) =>
      invalidRates(pod).length > 0 && !pod.spec.hostNetwork && has(skiff, /^event .*-bandwidth must be a quantity/),
    matches: either(
      onlySkiff(
        /^event Warning FailedCreatePodSandBox pod: Failed to create pod sandbox: \S+-bandwidth must be a quantity/,
      ),
      onlyPeer(/^(RunPodSandbox |cgroup\.|event Normal SandboxChanged |event Warning Failed\w+ pod: .*bandwidth)/),
    ),
  },
  {
    reason: 'Kubernetes lowers no memory limit until it has statistics of the container',
    when: ({ peer }) => fits(peer['status.conditions[PodResizeInProgress].message'], /: missing .* memory usage$/),
    matches: either(
      onlyPeer(/^status\.conditions\[PodResizeInProgress\]|^event Warning ResizeError /),
      resizeRequest,
      derived(
        /^status\.\S+\.resources\.limits\.memory$/,
        (_, context, fact) => containerOf(fact, context)?.resources?.limits?.memory,
      ),
      ({ fact, skiff }, context) => {
        const limit = quantityUnits(
          (fact.startsWith('cgroup')
            ? podTotals(context.pod.spec, 'limits')
            : containerOf(fact, context)?.resources?.limits
          )?.memory,
        );
        return /^(cgroup\.|inside \S+ kernel )memory\./.test(fact) && Number(skiff) === limit - (limit % 4096);
      },
    ),
  },
  {
    reason: 'Kubernetes gives a rejected pod the status of a started one when it is changed or deleted',
    when: ({ peer, skiff, steps }) =>
      steps.length > 0 &&
      fits(skiff['status.message'], /^Pod was rejected/) &&
      has(peer, new RegExp(`^event Warning ${skiff['status.reason']} `)),
    matches: either(
      is(/^status\.reason$/, 'DeadlineExceeded', ANY),
      is(/^status\.message$/, /^Pod was active on the node longer/, /^Pod was rejected/),
      onlyPeer(/^event Normal DeadlineExceeded /),
      onlyPeer(/^status\.(conditions|\w+Statuses|hostIP|podIP)|^logs\./),
      is(/^status\.observedGeneration$/, ANY, '1'),
    ),
  },
  {
    reason: 'Kubernetes ends a pod that has passed its deadline only after two minutes of waiting for its volumes',
    when: (context) => awaitsVolumes(context) && context.pod.spec.activeDeadlineSeconds === 1,
    matches: either(
      newestGeneration,
      is(/^status\.phase$/, 'Pending', 'Failed'),
      is(/^status\.reason$/, undefined, 'DeadlineExceeded'),
      is(/^status\.message$/, undefined, 'Pod was active on the node longer than the specified deadline'),
      onlySkiff(/^event Normal DeadlineExceeded pod: Pod was active/),
      is(/^status\.conditions\[\w*Ready\]\.reason$/, 'ContainersNotReady', 'PodFailed'),
      onlyPeer(/^status\.conditions\[\w*Ready\]\.message$|\.state\.waiting\.reason$/),
      derived(/\.state\.terminated\./, (_, __, fact) => LOST[fact.split('.').at(-1) ?? '']),
      derived(/^logs\./, (error) => error.replace(/waiting to start: \w+$/, 'terminated')),
    ),
  },
  {
    reason: "Kubernetes notices a change of a pod's spec only after two minutes of waiting for its volumes",
    when: (context) =>
      awaitsVolumes(context) &&
      Number(context.peer['status.observedGeneration']) < Number(context.pod.metadata.generation),
    matches: either(
      newestGeneration,
      derived(/^status\.\S+\.image$/, (_, context, fact) => containerOf(fact, context)?.image),
      is(
        /^status\.ephemeral\S+\.(restartCount|state\.waiting\.reason)$|^logs\.debug$/,
        undefined,
        /^0$|(ContainerCreating|PodInitializing)$/,
      ),
    ),
  },
];
