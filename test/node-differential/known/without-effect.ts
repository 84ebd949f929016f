import { quantityUnits } from '../../../src/kube/schema/scalars/quantity.ts';
import { mountAt } from './behaviour.ts';
import {
  ANY,
  containerOf,
  derived,
  either,
  is,
  type KnownDifference,
  listOf,
  nameIn,
  onlyPeer,
  withHostPort,
} from './rules.ts';

/** Requests that are spelled differently, and give the same container. */
export const withoutEffect: readonly KnownDifference[] = [
  {
    reason: 'Each kubelet keeps its own records in annotations of the runtime',
    matches: either(
      is(/^CreateContainer \S+\.annotations\.io\.kubernetes\.container\.hash$/, ANY, /^[\da-f]+$/),
      onlyPeer(/^CreateContainer \S+\.annotations\.io\.kubernetes\.container\.ports$/),
      ({ fact, peer, skiff = '' }, context) =>
        /^CreateContainer \S+\.annotations\.skiff\.dev\/recursive-read-only$/.test(fact) &&
        !peer &&
        skiff.startsWith('["') &&
        listOf(skiff).every((path) =>
          /IfPossible|Enabled/.test(mountAt(String(path), fact, context)?.recursiveReadOnly ?? ''),
        ),
      derived(
        /^CreateContainer \S+\.annotations\.skiff\.dev\/termination-message-file$/,
        (_, __, fact) => `ROOT/pods/UID/containers/${nameIn(fact)}/FILE`,
      ),
      derived(/^CreateContainer \S+\.annotations\.skiff\.dev\/sidecar-position$/, (_, { pod }, fact) =>
        String(pod.spec.initContainers?.findIndex(({ name }) => name === nameIn(fact))),
      ),
      derived(
        /^CreateContainer \S+\.annotations\.io\.kubernetes\.container\.preStopHandler$/,
        (json) => json && JSON.stringify(JSON.parse(json)),
      ),
    ),
  },
  {
    reason: "Skiff leaves out values that are the runtime's defaults",
    matches: either(
      is(/\.usernsOptions\.mode$/, 'NODE', undefined),
      is(/\.cpuPeriod$/, '100000', '0'),
      is(/\.hugepageLimits\[\w+\]\.limit$/, '0', undefined),
      // memory_swap_limit_in_bytes, which containerd sets to the memory limit.
      ({ fact, peer, skiff }, context) =>
        !skiff &&
        peer ===
          context.skiff[fact.replace(/\.unknown(\.config\.linux\.resources|\.linux)\.10$/, '$1.memoryLimitInBytes')],
      // apparmor_profile, the older form of a field that both send.
      onlyPeer(/\.unknown\.config\.linux\.securityContext\.9$/),
      derived(/\.portMappings$/, (list, { pod }) =>
        pod.spec.hostNetwork ? '' : JSON.stringify(withHostPort(list)).replace('[]', ''),
      ),
      derived(/\.supplementalGroups$/, (list) => JSON.stringify([...new Set(listOf(list))])),
    ),
  },
  {
    reason: "Kubernetes repeats the containers' memory.oom.group among a sandbox's totals, which are not its cgroup's",
    matches: is(/^RunPodSandbox \S+\.resources\.unified\.memory\.oom\.group$/, '1', undefined),
  },
  {
    reason: 'After a resize, one kubelet may report a fractional amount of memory in whole bytes',
    matches: ({ fact, peer, skiff }) =>
      /^status\.\S+\.resources\.(requests|limits)\.memory$/.test(fact) &&
      [peer, skiff].some((amount) => amount?.endsWith('m')) &&
      quantityUnits(peer) === quantityUnits(skiff),
  },
  {
    reason: 'The runtime neither masks paths in a privileged container nor filters its system calls',
    matches: ({ fact, skiff }, context) =>
      /^CreateContainer \S+\.(maskedPaths|readonlyPaths|seccomp\.\w+)$/.test(fact) &&
      containerOf(fact, context)?.securityContext?.privileged === true &&
      (skiff === undefined || skiff === 'Unconfined'),
  },
];
