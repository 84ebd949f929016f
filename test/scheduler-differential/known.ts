/** Where Skiff differs from the peer on purpose, or follows a later kube-scheduler. See also equivalents.ts. */

import type { Node, Pod } from '../../src/kube/api/core/v1.gen.ts';
import type { ResourceClaim } from '../../src/kube/api/resource/v1.gen.ts';
import { keyOf } from '../../src/kube/client/store.ts';
import type { Difference } from './compare.ts';
import { REPUSHED_IMAGE } from './generate/nodes.ts';
import { type Profile, weightOf } from './generate/profiles.ts';
import { fitScore, imageScore, sum } from './scores.ts';
import type { Answer, Decision } from './steps.ts';

/** The version differences below are those of this release. */
export const PEER_MINOR = 34;

export interface Context {
  readonly profile: Profile;
  /** Skiff's objects after the step. */
  readonly pods: readonly Pod[];
  readonly nodes: readonly Node[];
  readonly claims: readonly ResourceClaim[];
  /** The titles of the steps so far, including this one. */
  readonly titles: readonly string[];
  /** The facts before the step. */
  readonly before: Answer['facts'];
  readonly peer: Answer;
  readonly skiff: Answer;
}

interface Known {
  readonly reason: string;
  readonly about: Difference['about'];
  /** The values of which Skiff must have one. None if the rule does not apply. */
  expects(difference: Difference, context: Context): readonly string[];
}

export const known = {
  images: {
    reason: "Skiff takes each node's own size of an image, and the current number of nodes that have it",
    about: 'score ImageLocality',
    expects: ofBinding((pod, { feasible = [] }, { nodes, profile, titles }) => {
      const changed = titles.findLastIndex((title) => ['create Node', 'delete Node', 'node images'].includes(title));
      const isStale = changed > titles.lastIndexOf('heartbeat') || JSON.stringify(pod.spec).includes(REPUSHED_IMAGE);
      return isStale ? [feasible.map((node) => weightOf(profile, 'ImageLocality') * imageScore(pod, node, nodes))] : [];
    }),
  },
  podLevelRequests: {
    reason: '1.34 leaves pod-level requests out of the NodeResourcesFit score',
    about: 'score NodeResourcesFit',
    expects: ofBinding((pod, { usage = [] }, { profile }) => [
      usage.map((one) => weightOf(profile, 'NodeResourcesFit') * fitScore(one, pod, profile)),
    ]),
  },
  alternatives: {
    reason: '1.34 does not score nodes by the alternatives of firstAvailable',
    about: 'score DynamicResources',
    // A request gets 8 points for its first alternative and 7 for its second. The peer shows only the chosen node's.
    expects: ofBinding((pod, { node, feasible = [] }, { claims, peer, skiff }) => {
      const points = claims
        .filter((claim) => claimsOf(pod).includes(keyOf(claim)))
        .flatMap((claim) =>
          (claim.spec.devices.requests ?? []).flatMap(({ name, firstAvailable: [first] = [] }) =>
            first ? 7 + Number(peer.facts[`devices ${keyOf(claim)}`]?.includes(`${name}/${first.name}=`)) : [],
          ),
        );
      const totals = [...points.keys(), points.length].map((firsts) => 7 * points.length + firsts);
      const given = bindingOf(skiff, keyOf(pod))?.scores?.DynamicResources ?? [];
      const isPossible = (best: number) =>
        given.every((score, i) =>
          (feasible[i] === node ? [sum(points)] : totals).some((all) => score === 2 * Math.trunc((100 * all) / best)),
        );
      return Math.max(...given) === 200 && totals.some(isPossible) ? [given] : [];
    }),
  },
  idleClaim: {
    reason:
      "a failed attempt released an idle claim before a binding, and the harness orders only the peer's decisions",
    about: 'fact devices',
    expects({ key, peer: allocation }, { before, peer, pods }) {
      const kept = before[`devices ${key}`] ?? '';
      const isWanted = pods.some((pod) => !pod.spec.nodeName && claimsOf(pod).includes(key));
      return allocation === 'none' && kept.includes(' for  on ') && isWanted && peer.decisions.length > 0 ? [kept] : [];
    },
  },
  nominatedPod: {
    reason: "Skiff binds a nominated pod after a change that kube-scheduler's queueing hints ignore",
    about: 'fact pod',
    expects({ key, peer: fact }, { peer, skiff }) {
      const { feasible = [], scores = {} } = (peer.asleep?.includes(key) && bindingOf(skiff, key)) || {};
      const nominated = feasible.filter((node) => fact === `nominated to ${node}`);
      const totals = feasible.map((_, i) => sum(Object.values(scores).map((all) => all[i] ?? 0)));
      return nominated.length > 0 ? nominated : feasible.filter((_, i) => totals[i] === Math.max(...totals));
    },
  },
  errorBackoff: {
    reason: 'after a SchedulerError, both schedulers wait out the backoff, but only the clock of the peer runs',
    about: 'time to retry',
    expects: ({ key }, { before }) => (before[`pod ${key}`]?.startsWith('False SchedulerError: ') ? ['not woken'] : []),
  },
} satisfies Record<string, Known>;

export const ruleFor = (difference: Difference, context: Context): Known | undefined =>
  Object.values<Known>(known).find(
    ({ about, expects }) => about === difference.about && expects(difference, context).includes(difference.skiff),
  );

const bindingOf = ({ decisions }: Answer, key: string) =>
  decisions.find(({ pod, isPreemption }) => pod === key && !isPreemption);

const claimsOf = ({ metadata, spec }: Pod): string[] =>
  spec.resourceClaims?.map(({ resourceClaimName }) => `${metadata.namespace}/${resourceClaimName}`) ?? [];

/** For a rule about the scores of a pod that the peer has bound. */
function ofBinding(scores: (pod: Pod, peer: Decision, context: Context) => (readonly number[])[]): Known['expects'] {
  return ({ key }, context) => {
    const [pod, binding] = [context.pods.find((one) => keyOf(one) === key), bindingOf(context.peer, key)];
    return pod && binding ? scores(pod, binding, context).map(String) : [];
  };
}
