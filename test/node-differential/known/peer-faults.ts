import { invalidRates } from '../../../src/kube/api/helpers/bandwidth.ts';
import { allContainers, isSidecar } from '../../../src/kube/api/helpers/pod-containers.ts';
import { either, equalAfter, has, type KnownDifference, listOf, only } from './rules.ts';

/** Faults of Kubernetes that Skiff does not copy. */
export const faultsOfThePeer: readonly KnownDifference[] = [
  {
    reason: 'Kubernetes cannot start a container whose CPU limit is beyond the largest quota of the kernel',
    diverges: true,
    matches: (_, { peer }) =>
      has(peer, /cpu\.cfs_quota_us.{0,2}: invalid argument/i) && has(peer, /\.cpuQuota="?\d{14}/),
  },
  {
    reason: 'With an invalid bandwidth annotation, Kubernetes creates a sandbox that containerd cannot remove',
    diverges: true,
    matches: (_, { pod, skiff }) =>
      invalidRates(pod).length > 0 && !pod.spec.hostNetwork && !has(skiff, /^RunPodSandbox/),
  },
  {
    reason: 'Kubernetes limits a pod with an unlimited init container, if a sidecar before it has a limit',
    matches: ({ fact, peer, skiff }, context) => {
      const { initContainers = [] } = context.pod.spec;
      const followsSidecar = (resource: string) =>
        initContainers.some(
          (one, i) =>
            !Number.parseFloat(one.resources?.limits?.[resource] ?? '0') && initContainers.slice(0, i).some(isSidecar),
        );
      if (fact === 'cgroup.cpu.cfs_quota_us') return skiff === '-1' && followsSidecar('cpu');
      const isMemory =
        fact === 'cgroup.memory.limit_in_bytes' ||
        (/^inside \S+ mount /.test(fact) && [peer, skiff].every((one) => one?.includes('size=')));
      // A pod that has ended has no cgroup.
      const [theirs, ours] = [context.peer, context.skiff].map((facts) => facts['cgroup.memory.limit_in_bytes']);
      return isMemory && (theirs === undefined || theirs !== ours) && followsSidecar('memory');
    },
  },
  {
    reason:
      "Kubernetes gives 0 for a missing limit of an init container that a variable or file names, instead of the node's",
    matches: ({ fact, peer = '' }, { pod }) =>
      /^(CreateContainer \S+\.config\.(envs|args|command)|inside \S+ (variable|content|arguments))/.test(fact) &&
      /\b0/.test(peer) &&
      /"containerName":"(init|sidecar)\d","resource":"limits/.test(JSON.stringify(pod.spec)),
  },
  {
    reason:
      "For a missing limit, Kubernetes writes the node's amount to a file, and the pod's limit only to a variable",
    matches: ({ fact, peer, skiff }, { pod }) =>
      /^inside \S+ content /.test(fact) &&
      Number(skiff) < Number(peer) &&
      pod.spec.resources?.limits !== undefined &&
      /"resource":"limits\.(cpu|memory)"/.test(JSON.stringify(pod.spec.volumes)),
  },
  {
    reason: 'Kubernetes lowers no memory limit until it has statistics of the container',
    diverges: true,
    matches: ({ fact, peer = '' }) =>
      fact === 'status.conditions[PodResizeInProgress].message' && /: missing .* memory usage$/.test(peer),
  },
  {
    reason: 'Kubernetes leaves the reason ContainersNotReady on a pod that fails by its deletion before it has started',
    matches: ({ fact }, { peer, skiff }) =>
      /^status\.conditions\[\w*Ready\]\.(reason|message)$/.test(fact) &&
      peer['status.phase'] === 'Failed' &&
      skiff['status.conditions[Ready].reason'] === 'PodFailed',
  },
  {
    reason: 'Kubernetes gives a rejected pod the status of a started one when it is deleted',
    diverges: true,
    matches: ({ fact, skiff }, context) =>
      fact === 'status.hostIP' &&
      skiff === undefined &&
      has(context.skiff, /^status\.message=Pod was rejected/) &&
      context.steps.length > 0,
  },
  {
    reason: "Kubernetes removes a container's previous instance sooner, and its log and last state with it",
    matches: either(
      ({ fact, peer = '' }) =>
        fact.endsWith('&previous=true') &&
        /^(unable to retrieve container logs|previous terminated container|failed to try resolving symlinks)/.test(
          peer,
        ),
      ({ fact, peer = '' }) =>
        fact.endsWith('.message') && peer.startsWith('Error on reading termination message from logs'),
      (difference, context) =>
        (/Succeeded|Failed/.test(context.peer['status.phase'] ?? '') ||
          context.steps.some((step) => step.do === 'kill the sandbox')) &&
        only('skiff', /^status\.\S+\.lastState\./)(difference, context),
    ),
  },
  {
    reason: "Kubernetes hides a volume's items that lie below another container's mount point",
    matches: ({ fact, peer, skiff = '' }, { pod }) => {
      if (!/^inside \S+ file /.test(fact)) return false;
      if (peer === undefined) return /^l.* -> '(\.\.\/)+\.\.data\//.test(skiff);
      // The mount point itself stands where the link to the item's directory belongs.
      const name = /^l.* -> '\.\.data\/([^/]+)'$/.exec(skiff)?.[1];
      const mounts = allContainers(pod).flatMap(({ volumeMounts = [] }) => volumeMounts);
      return peer.startsWith('d') && mounts.some(({ mountPath }) => mountPath.endsWith(`/${name}`));
    },
  },
  {
    reason: 'Kubernetes tries to read a directory that is mounted at the path of the termination message',
    matches: equalAfter(/\.message$/, (text) =>
      text.replace(/: Error on reading termination log (ROOT\/pods\/UID\/volume|\/var\/lib\/host-paths\/).*/, ''),
    ),
  },
  {
    reason: "Kubernetes finds no address for the HTTP hook of a pod on the host's network",
    matches: (difference, context) => {
      const name = /^(?:event Warning FailedPreStopHook |inside )([\w-]+)/.exec(difference.fact)?.[1];
      const hook = allContainers(context.pod).find((one) => one.name === name)?.lifecycle?.preStop?.httpGet;
      const isOfHook = either(only('peer', /^event /), only('skiff', /^inside \S+ served /));
      return (
        !!hook &&
        context.pod.spec.hostNetwork === true &&
        context.pod.metadata.deletionTimestamp !== undefined &&
        isOfHook(difference, context)
      );
    },
  },
  {
    reason: "If a probe ends a pod's last container for good, Kubernetes names no probe and ignores its grace period",
    matches: ({ fact }, { skiff }) => {
      const name = /^(?:event Normal Killing|StopContainer) ([\w-]+)/.exec(fact)?.[1];
      const killed = new RegExp(`^event Normal Killing ${name}: Container \\S+ failed \\w+ probe=`);
      return name !== undefined && has(skiff, killed);
    },
  },
  {
    reason: 'Kubernetes ends a pod that has passed its deadline only after two minutes of waiting for its volumes',
    diverges: true,
    matches: ({ fact, peer }, context) =>
      fact === 'status.phase' &&
      peer === 'Pending' &&
      context.skiff['status.reason'] === 'DeadlineExceeded' &&
      has(context.peer, /^event Warning FailedMount /),
  },
  {
    reason: "Kubernetes notices a change of a pod's spec only after two minutes of waiting for its volumes",
    diverges: true,
    matches: ({ fact, peer, skiff }, context) =>
      fact === 'status.observedGeneration' &&
      Number(peer) < Number(skiff) &&
      [context.peer, context.skiff].every(
        (facts) => facts['status.phase'] === 'Pending' && has(facts, /^event Warning FailedMount /),
      ),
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
    matches: ({ fact, peer = '', skiff = '' }, { pod }) => {
      const ports = (pod.spec.initContainers ?? [])
        .filter(isSidecar)
        .flatMap(({ ports = [] }) => ports.map((port) => `"containerPort":${port.containerPort},`));
      const ofMain = (list: string) =>
        listOf(list)
          .map((port) => JSON.stringify(port))
          .filter((port) => ![...ports, '"hostPort":0'].some((text) => port.includes(text)));
      return fact.endsWith('.portMappings') && ofMain(peer).join() === ofMain(skiff).join();
    },
  },
  {
    reason:
      "With an empty spec.resources, Kubernetes 1.34 takes a pod for BestEffort, and leaves out its cgroup's limits",
    matches: ({ fact, peer }, { pod }) =>
      (fact.startsWith('cgroup.') || (/^inside \S+ mount /.test(fact) && !!peer?.includes('size='))) &&
      pod.spec.resources !== undefined &&
      pod.status?.qosClass === 'BestEffort',
  },
  {
    reason:
      'Kubernetes leaves a container waiting in an ended pod if it is ephemeral, the deadline has passed, or a sidecar has ended',
    matches: ({ fact }, { pod, peer, skiff }) => {
      const name = /^(?:status\.\w+\[([^\]]+)\]\.state\.|logs\.(.+))/.exec(fact)?.slice(1).join('');
      return (
        (fact.startsWith('status.ephemeral') ||
          pod.status?.reason === 'DeadlineExceeded' ||
          !!pod.spec.initContainers?.some(isSidecar)) &&
        has(peer, new RegExp(`\\[${name}\\]\\.state\\.waiting\\.reason=`)) &&
        has(skiff, new RegExp(`\\[${name}\\]\\.state\\.terminated\\.reason=ContainerStatusUnknown`))
      );
    },
  },
];
