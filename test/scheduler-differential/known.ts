/** Where Skiff differs from the peer on purpose, or follows a later kube-scheduler. */

import { type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import { amountOf, podRequests } from '../../src/kube/api/helpers/resource-amounts.ts';
import { resourceclaims } from '../../src/kube/api/resource/v1.gen.ts';
import { keyOf } from '../../src/kube/client/store.ts';
import type { Difference } from './compare.ts';
import { REPUSHED_IMAGE } from './generate/nodes.ts';
import { balancedResourcesOf, type Profile } from './generate/profiles.ts';
import type { Mirror } from './mirror.ts';
import type { Balance } from './peer-log.ts';
import type { Step } from './steps.ts';

/** The version differences below are those of this release. */
export const PEER_MINOR = 34;

export interface Context {
  /** Skiff's objects after the step. */
  readonly mirror: Mirror;
  /** The steps so far, including this one. */
  readonly steps: readonly Step[];
  /** The pods on nodes after each of those steps. */
  readonly placed: readonly (readonly Pod[])[];
  /** The nominated pods that the peer did not try again. */
  readonly asleep: readonly string[];
  /** Whether the peer chose a node for any pod in this step. */
  readonly hasDecided: boolean;
}

interface Known {
  readonly reason: string;
  /** The clusters are no longer in the same state. */
  readonly diverges?: true;
  matches(difference: Difference, context: Context): boolean;
}

const podOf = ({ key }: Difference, { mirror }: Context) => mirror.get(pods, key);

const hostPortsOf = (pod: Pod | undefined): string[] =>
  [...(pod?.spec.initContainers ?? []), ...(pod?.spec.containers ?? [])]
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort, protocol }) => (hostPort ? `${hostPort}/${protocol}` : []));

function claimsListedTwice(pod: Pod | undefined): string[] {
  const names = pod?.spec.volumes?.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []) ?? [];
  return names.filter((name, i) => names.indexOf(name) < i).map((name) => `${pod?.metadata.namespace}/${name}`);
}

const hasLaterAlternativeForAll = (pod: Pod | undefined, mirror: Mirror): boolean =>
  (pod?.spec.resourceClaims ?? [])
    .flatMap(
      ({ resourceClaimName }) => mirror.get(resourceclaims, `${pod?.metadata.namespace}/${resourceClaimName}`) ?? [],
    )
    .flatMap(({ spec }) => spec.devices.requests ?? [])
    .some(({ firstAvailable = [] }) => firstAvailable.slice(1).some(({ allocationMode }) => allocationMode === 'All'));

/** Skiff's amounts stop at the largest safe integer. */
function overflows(pod: Pod | undefined): boolean {
  const requests = pod && podRequests(pod);
  const names = ['cpu', 'memory', 'ephemeral-storage', ...(requests?.scalar?.keys() ?? [])];
  return requests !== undefined && names.some((name) => amountOf(requests, name) >= Number.MAX_SAFE_INTEGER);
}

export const known: readonly Known[] = [
  {
    reason: 'a request beyond 64 bits overflows in kube-scheduler, which then takes the pod to fit',
    diverges: true,
    matches: (difference, context) => overflows(podOf(difference, context)),
  },
  {
    reason:
      "a failed attempt released an idle claim before another pod was bound, and the harness orders only the peer's decisions",
    diverges: true,
    matches: ({ about, peer, skiff }, { hasDecided }) =>
      about === 'fact devices' && peer === 'none' && skiff.includes(' for  on ') && hasDecided,
  },
  {
    reason: "Skiff retries a nominated pod after a change that kube-scheduler's queueing hints ignore",
    diverges: true,
    matches: ({ about, key }, { asleep }) => about === 'fact pod' && asleep.includes(key),
  },
  {
    reason: 'a preferred node affinity term that cannot be parsed matches no node, and is no error',
    diverges: true,
    matches: ({ peer }) => /PreScore plugin "NodeAffinity".* Invalid value/.test(peer),
  },
  {
    reason: '1.34 returns to the first alternative after one device of a later one that asks for all',
    diverges: true,
    matches: (difference, context) =>
      difference.about === 'fact pod' && hasLaterAlternativeForAll(podOf(difference, context), context.mirror),
  },
  {
    reason: '1.34 does not score nodes by the alternatives of firstAvailable',
    matches: ({ about, peer }) => about === 'score DynamicResources' && peer === 'undefined',
  },
  {
    reason: '1.34 leaves pod-level requests out of the NodeResourcesFit score',
    matches: (difference, context) =>
      difference.about === 'score NodeResourcesFit' && podOf(difference, context)?.spec.resources !== undefined,
  },
  {
    reason: "kube-scheduler takes an image's size from the first node that listed it; Skiff takes each node's own",
    matches: (difference, context) =>
      difference.about === 'score ImageLocality' &&
      JSON.stringify(podOf(difference, context)?.spec).includes(REPUSHED_IMAGE),
  },
  {
    reason: 'kube-scheduler wants two volumes for an unbound claim that a pod lists twice',
    diverges: true,
    matches: ({ about, key }, { mirror }) =>
      about === 'fact volume'
        ? mirror.list(pods).some((pod) => claimsListedTwice(pod).includes(key))
        : claimsListedTwice(mirror.get(pods, key)).length > 0,
  },
  {
    reason: 'kube-scheduler has reserved a second volume for a claim that an earlier pod listed twice',
    diverges: true,
    matches: ({ about }, { steps }) =>
      about === 'fact volume' &&
      steps.some(({ create }) => /("claimName":"\w+").*\1/.test(JSON.stringify(create ?? {}))),
  },
  {
    reason: 'kube-scheduler takes a host port for free when one of two pods that were bound with it is deleted',
    diverges: true,
    matches(difference, context) {
      const wanted = hostPortsOf(podOf(difference, context));
      // Preemption removes pods too, in its dry run.
      const isInMessage = difference.peer.includes('preemption:');
      const there = context.mirror.list(pods, ({ spec }) =>
        isInMessage ? !!spec.nodeName : spec.nodeName === difference.peer,
      );
      const isTaken = there.flatMap(hostPortsOf).some((port) => wanted.includes(port));
      const hadTwo = context.steps.some(({ title }) => title === 'create bound Pod');
      return (
        /free ports/.test(difference.skiff.split('preemption:').at(isInMessage ? -1 : 0) ?? '') && isTaken && hadTwo
      );
    },
  },
  {
    reason: 'kube-scheduler takes such a host port for free, and names the next filter that refuses the node',
    diverges: true,
    matches(difference, context) {
      const { about, peer, skiff } = difference;
      if (about !== 'fact pod' || !peer.startsWith('False Unschedulable')) return false;
      const excess = nodesWithoutPorts(skiff) - nodesWithoutPorts(peer);
      return excess > 0 && excess <= nodesThatLostATwin(hostPortsOf(podOf(difference, context)), context);
    },
  },
  {
    reason:
      "kube-scheduler counts the nodes that have an image only when the scored node changes; Skiff's count is current",
    matches: ({ about }, { steps }) => about === 'score ImageLocality' && hasStaleImages(steps),
  },
];

const nodesWithoutPorts = (message: string): number =>
  Number(/(\d+) node\(s\) didn't have free ports/.exec(message.split('preemption:')[0] ?? '')?.[1] ?? 0);

export const isOnNode = ({ spec, status }: Pod): boolean =>
  !!spec.nodeName && status.phase !== 'Succeeded' && status.phase !== 'Failed';

/** Counts the nodes on which a pod still has one of the ports, after another that had it at the same time has left. */
function nodesThatLostATwin(ports: readonly string[], { placed }: Context): number {
  const keeps = (pod: Pod, port: string) => {
    const holders = placed.map((all) =>
      all.filter((one) => one.spec.nodeName === pod.spec.nodeName && hostPortsOf(one).includes(port)).map(keyOf),
    );
    return holders.some((keys) => keys.includes(keyOf(pod)) && keys.some((key) => !holders.at(-1)?.includes(key)));
  };
  const left = placed.at(-1)?.filter((pod) => ports.some((port) => keeps(pod, port)));
  return new Set(left?.map(({ spec }) => spec.nodeName)).size;
}

/** Whether the images on nodes have changed since all nodes last sent a heartbeat. */
function hasStaleImages(steps: readonly Step[]): boolean {
  const changes = ['create Node', 'delete Node', 'node images'];
  return (
    steps.findLastIndex(({ title }) => changes.includes(title)) >
    steps.findLastIndex(({ title }) => title === 'heartbeat')
  );
}

/**
 * 1.34 scores a node by its balance with the pod, and 1.36 by how the pod changes the balance. This derives the latter
 * from the amounts that the peer logged.
 */
export function balancedScore(
  { allocatable, requested, score }: Balance,
  pod: Pod,
  profile: Profile | undefined,
): number {
  const own = balancedResourcesOf(profile).map((name) => amountOf(podRequests(pod), name));
  const balanceOf = (amounts: readonly number[]) => {
    const shares = allocatable.flatMap((all, i) => (all > 0 ? [Math.min((amounts[i] ?? 0) / all, 1)] : []));
    const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
    const variance = shares.reduce((sum, share) => sum + (share - mean) ** 2, 0) / shares.length;
    const [one = 0, other = one] = shares;
    return Math.trunc((1 - (shares.length > 2 ? Math.sqrt(variance) : Math.abs((one - other) / 2))) * 100);
  };
  if (balanceOf(requested) !== score)
    throw new Error(`the peer's balance of ${requested} in ${allocatable} is ${score}`);
  return 50 + Math.trunc((50 + score - balanceOf(requested.map((amount, i) => amount - (own[i] ?? 0)))) / 2);
}
