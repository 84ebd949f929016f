import { quantityUnits } from '../../../src/kube/schema/scalars/quantity.ts';
import { either, equalAfter, type KnownDifference, listOf, only } from './rules.ts';

/** Requests that are spelled differently, and give the same container. */
export const withoutEffect: readonly KnownDifference[] = [
  {
    reason: 'Each kubelet keeps its own records in annotations of the runtime',
    matches: ({ fact }) =>
      /^(Create|Run)\S+ \S+\.config\.annotations\.(skiff\.dev\/|io\.kubernetes\.container\.(hash|ports|preStopHandler)$)/.test(
        fact,
      ),
  },
  {
    reason: "Skiff leaves out values that are the runtime's defaults",
    matches: either(
      ({ fact, peer }) => fact.endsWith('.usernsOptions.mode') && peer === 'NODE',
      ({ fact, peer, skiff }) => fact.endsWith('.cpuPeriod') && peer === '100000' && skiff === '0',
      ({ fact, peer, skiff }) => /\.hugepageLimits\[\w+\]\.limit$/.test(fact) && peer === '0' && skiff === undefined,
      // memory_swap_limit_in_bytes, which containerd sets to the memory limit.
      only(
        'peer',
        /^(CreateContainer \S+\.unknown\.config\.linux\.resources|UpdateContainerResources \S+\.unknown\.linux)\.10$/,
      ),
      // apparmor_profile, the older form of a field that both send.
      only('peer', /\.unknown\.config\.linux\.securityContext\.9$/),
      equalAfter(/\.portMappings$/, (list) =>
        JSON.stringify(listOf(list).filter((port) => !JSON.stringify(port).includes('"hostPort":0'))),
      ),
      (difference, context) =>
        context.pod.spec.hostNetwork === true && only('peer', /\.portMappings$/)(difference, context),
      equalAfter(/\.supplementalGroups$/, (list) => [...new Set(listOf(list))].join()),
    ),
  },
  {
    reason: "Kubernetes repeats the containers' memory.oom.group among a sandbox's totals, which are not its cgroup's",
    matches: only('peer', /^RunPodSandbox \S+\.resources\.unified\.memory\.oom\.group$/),
  },
  {
    reason: 'After a resize, Kubernetes reports a fractional memory request in whole bytes',
    matches: equalAfter(/^status\.\S+\.resources\.requests\.memory$/, (amount) =>
      String(amount && quantityUnits(amount)),
    ),
  },
  {
    reason: 'The runtime neither masks paths in a privileged container nor filters its system calls',
    matches: ({ fact }, { skiff }) =>
      skiff[fact.replace(/\.(maskedPaths|readonlyPaths|seccomp\.\w+)$/, '.privileged')] === 'true' &&
      !fact.endsWith('.privileged'),
  },
];
