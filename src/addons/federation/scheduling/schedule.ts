import { crc32 } from 'node:zlib';
import type { Shares } from '../../../kube/api/contracts/federation/placement.ts';
import type { PlacementRules } from '../../../kube/api/contracts/federation/policies.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { divide, type Strategy, strategyOf, weightOf } from './divide.ts';
import { affinityMismatch, type Cluster, type Standing, standingOf, tiersOf } from './eligibility.ts';
import { scaleInPlace } from './pinned.ts';
import { spread } from './spread.ts';

export interface Request {
  readonly rules: PlacementRules;
  /**
   * What a Divided policy divides: the replicas of a workload, or 1 for a Job, which then runs in one cluster.
   * Undefined for objects that go to every selected cluster.
   */
  readonly replicas: number | undefined;
  /** The workload has volumes or runs once, so it stays assigned to its clusters, even one that has left. */
  readonly pinned: boolean;
  /** Once placed, it gets no further cluster. */
  readonly runsOnce?: boolean;
  /**
   * Tie-break seeds: `selection` for clusters, equal for all of a policy's objects; `remainder` for leftover replicas.
   */
  readonly seeds: { readonly selection: string; readonly remainder: string };
  readonly clusters: readonly Cluster[];
  /** How many more replicas fit into a cluster. */
  free(cluster: string): number;
  readonly previous:
    | (Omit<Decision, 'reasons' | 'problem' | 'recheckAt'> & { readonly rules: PlacementRules })
    | undefined;
  readonly now: number;
}

export interface Decision {
  readonly shares: Shares;
  /** The shares if no cluster were evicted. Returning to them is the failback. */
  readonly home: Shares;
  readonly failedOver: readonly string[];
  /** For every cluster: why it has its share, or none. */
  readonly reasons: ReadonlyMap<string, string>;
  /** Why the rules cannot be met. Nothing moves then. */
  readonly problem?: string;
  /** When the next toleration ends. */
  readonly recheckAt?: number;
}

interface Outcome {
  readonly shares: Shares;
  readonly reasons: ReadonlyMap<string, string>;
  readonly problem?: string;
}

/** Cluster names come from users, and "constructor" is a valid one. */
export const shareOf = (shares: Shares, cluster: string): number | undefined =>
  Object.hasOwn(shares, cluster) ? shares[cluster] : undefined;

/** Decides which clusters run a template. Scheduling its own result again changes nothing. */
export function schedule(request: Request): Decision {
  const { rules, clusters, previous, pinned, now } = request;
  const standings = new Map(
    clusters.map((cluster) => [
      cluster,
      standingOf(cluster, rules, now, previous?.failedOver.includes(cluster.name) ?? false),
    ]),
  );
  const state = (cluster: Cluster) => standings.get(cluster)?.state;
  const holds = (shares: Shares, { name }: Cluster) => shareOf(shares, name) !== undefined;
  const wasHome = previous?.home ?? {};
  const sameRules = previous !== undefined && deepEqual(previous.rules, rules);

  const candidates = clusters.filter(
    (one) => state(one) === 'open' || (state(one) !== 'excluded' && holds(wasHome, one)),
  );
  const stays = pinned && previous !== undefined && Object.keys(previous.shares).length > 0;
  // New rules do not divide a pinned workload anew, so its reasons must not assume that.
  const home = assign(request, candidates, wasHome, sameRules || stays, standings);
  if (stays) return stay(request, previous, home, standings);

  const failedOver = clusters
    .filter((one) => state(one) === 'evicted' && holds(home.shares, one))
    .map(({ name }) => name);
  let outcome = home;
  if (failedOver.length > 0) {
    const baseline = sameRules && deepEqual(previous.failedOver, failedOver) ? previous.shares : home.shares;
    // A paused cluster would not start the replicas, so it is the last resort.
    const hasTaker = clusters.some((one) => state(one) === 'open' && !one.paused);
    const during = new Map(standings);
    for (const one of clusters)
      if (hasTaker && one.paused && state(one) === 'open') during.set(one, { state: 'kept', reason: 'paused' });
    const substitutes = clusters.filter((one) => {
      const current = during.get(one)?.state;
      return current === 'open' || (current === 'kept' && (holds(baseline, one) || holds(home.shares, one)));
    });
    outcome = assign(request, substitutes, baseline, true, during);
  }

  // A failover takes whatever clusters are left, even if they are fewer than a spread constraint asks for.
  const mustMove =
    failedOver.length > 0 || clusters.some((one) => state(one) === 'evicted' && holds(previous?.shares ?? {}, one));
  const isStuck = Object.keys(outcome.shares).length === 0 || (outcome.problem !== undefined && !mustMove);
  const members = (shares: Shares = {}) =>
    Object.fromEntries(Object.entries(shares).filter(([name]) => clusters.some((one) => one.name === name)));
  const shares = isStuck ? members(previous?.shares) : outcome.shares;
  const deadlines = clusters.flatMap((cluster) =>
    holds(shares, cluster) ? (standings.get(cluster)?.until ?? []) : [],
  );
  const recheckAt = Math.min(...deadlines);
  return {
    shares,
    home: isStuck && failedOver.length === 0 ? members(wasHome) : home.shares,
    failedOver: isStuck ? failedOver.filter((name) => shareOf(shares, name) === undefined) : failedOver,
    reasons: new Map(
      [...standings].map(([cluster, standing]) => {
        const reason = explain(standing, holds(shares, cluster), outcome.reasons.get(cluster.name));
        const moved =
          failedOver.length > 0 && (shareOf(shares, cluster.name) ?? 0) > (shareOf(home.shares, cluster.name) ?? 0);
        return [cluster.name, moved ? `${reason}; stands in for ${failedOver.join(', ')}` : reason];
      }),
    ),
    ...(outcome.problem && { problem: outcome.problem }),
    ...(Number.isFinite(recheckAt) && { recheckAt }),
  };
}

const STAYS = 'the workload has volumes or runs once, so it';

/** The decision for a pinned workload that has been placed. `ideal` is what the rules alone would choose. */
function stay(
  request: Request,
  previous: Pick<Decision, 'shares' | 'home'>,
  ideal: Outcome,
  standings: ReadonlyMap<Cluster, Standing>,
): Decision {
  const { rules, replicas, clusters } = request;
  const held = Object.keys(previous.shares);
  const strategy = replicas === undefined ? 'duplicated' : strategyOf(rules);
  const peakOf = (name: string, share: number) => Math.max(share, shareOf(previous.home, name) ?? 0);
  let { shares } = previous;
  if (!request.runsOnce && strategy === 'duplicated') {
    // A new cluster that replaces an old one would be a move.
    const onlyAdds = !ideal.problem && held.every((name) => shareOf(ideal.shares, name) !== undefined);
    shares = Object.fromEntries((onlyAdds ? Object.keys(ideal.shares) : held).map((name) => [name, replicas ?? 1]));
  } else if (!request.runsOnce) {
    const holders = Object.entries(shares).map(([name, current]) => {
      const member = clusters.find((one) => one.name === name);
      return {
        cluster: name,
        current,
        peak: peakOf(name, current),
        weight: member ? weightOf(rules, member) : 0,
        open: member !== undefined && standings.get(member)?.state === 'open',
        required: false,
        free: () => request.free(name),
      };
    });
    shares = scaleInPlace(replicas ?? 0, holders, strategy);
  }
  const reasons = new Map(held.map((name) => [name, `no longer a member; ${STAYS} stays`]));
  for (const [{ name }, { state, reason }] of standings) {
    const why = state === 'open' ? ideal.reasons.get(name) : reason;
    const isChosen = state === 'open' && shareOf(ideal.shares, name) !== undefined;
    if (shareOf(shares, name) !== undefined) reasons.set(name, isChosen ? `${why}` : `${why}; ${STAYS} stays`);
    else reasons.set(name, state === 'open' ? `${STAYS} does not move here` : reason);
  }
  const home = Object.fromEntries(Object.entries(shares).map(([name, share]) => [name, peakOf(name, share)]));
  return { shares, home, failedOver: [], reasons };
}

function explain({ state, reason, until }: Standing, hasShare: boolean, assigned = ''): string {
  if (state === 'open') return assigned;
  if (!hasShare || state === 'excluded') return reason;
  if (state === 'evicted') return `${reason}; no other cluster can take its share`;
  return Number.isFinite(until)
    ? `${reason}; tolerated until ${new Date(until ?? 0).toISOString()}`
    : `${reason}; keeps its share`;
}

/** Rendezvous order: adding or removing a cluster leaves the order of the others alone. */
const draw = (seed: string, { name }: Cluster): number => Math.imul(crc32(`${seed}/${name}`), 0x9e3779b1) >>> 0;

/** Selects among `candidates` and divides the replicas. Clusters in `baseline` are preferred. */
function assign(
  request: Request,
  candidates: readonly Cluster[],
  baseline: Shares,
  keepCounts: boolean,
  standings: ReadonlyMap<Cluster, Standing>,
): Outcome {
  const { rules, replicas, seeds } = request;
  const reasons = new Map<string, string>();
  const group = rules.clusterAffinities?.find((affinity) =>
    tiersOf(affinity).some((tier) => candidates.some((one) => !affinityMismatch(tier, one))),
  );
  const tierOf = (cluster: Cluster) =>
    group ? tiersOf(group).findIndex((tier) => !affinityMismatch(tier, cluster)) : 0;
  const preferred = candidates.filter((cluster) => tierOf(cluster) >= 0);
  for (const { name } of candidates) reasons.set(name, `not in the preferred affinity ${group?.affinityName}`);
  for (const { name } of preferred) reasons.set(name, 'not chosen by spreadConstraints');

  const strategy: Strategy = replicas === undefined ? 'duplicated' : strategyOf(rules);
  const isIncumbent = ({ name }: Cluster) => Number(shareOf(baseline, name) !== undefined);
  const ranked = preferred
    .map((cluster) => ({ cluster, weight: weightOf(rules, cluster), draw: draw(seeds.selection, cluster) }))
    .sort(
      (a, b) =>
        isIncumbent(b.cluster) - isIncumbent(a.cluster) ||
        tierOf(a.cluster) - tierOf(b.cluster) ||
        b.weight - a.weight ||
        a.draw - b.draw,
    )
    .map(({ cluster }) => cluster);
  const { selected, required, problem } = spread(ranked, rules.spreadConstraints);
  if (selected.length === 0)
    return { shares: {}, reasons, problem: problem ?? 'no available member cluster matches the placement' };

  // With more clusters than replicas, one that replaces an empty cluster must not win a running replica by the draw.
  const prefersIncumbents = keepCounts && replicas !== undefined && replicas < selected.length;
  const order = selected.toSorted(
    (a, b) =>
      (prefersIncumbents ? isIncumbent(b) - isIncumbent(a) : 0) || draw(seeds.remainder, a) - draw(seeds.remainder, b),
  );
  const slots = order.map((cluster) => ({
    current: keepCounts || standings.get(cluster)?.state !== 'open' ? (shareOf(baseline, cluster.name) ?? 0) : 0,
    weight: weightOf(rules, cluster),
    open: standings.get(cluster)?.state === 'open',
    required: required.includes(cluster),
    tier: tierOf(cluster),
    free: () => request.free(cluster.name),
  }));
  // A cluster that another workload of the group has left is for those that wait, and no reason to move.
  const sticky = rules.workloadAffinity?.antiAffinity !== undefined;
  const counts =
    strategy === 'duplicated' ? slots.map(() => replicas ?? 1) : divide(replicas ?? 0, slots, strategy, sticky);
  const totalWeight = slots.reduce((sum, { weight }) => sum + weight, 0);
  const texts: Readonly<Record<Strategy, (weight: number) => string>> = {
    duplicated: () => 'selected; every selected cluster gets the whole object',
    weighted: (weight) =>
      totalWeight > 0 ? `weight ${weight} of ${totalWeight}` : 'equal share; no weighted cluster is available',
    capacity: () => 'in proportion to its free capacity when the replicas were placed',
    aggregated: () => 'replicas fill the fewest clusters that have room',
  };
  for (const [i, { name }] of order.entries())
    reasons.set(
      name,
      slots[i]?.tier
        ? `takes the replicas that do not fit in ${group?.affinityName}`
        : texts[strategy](slots[i]?.weight ?? 0),
    );
  // A copy scaled to zero keeps a paused workload in place.
  const entries = order
    .map((cluster, i) => ({ cluster, count: counts[i] ?? 0 }))
    .filter(({ count }) => count > 0 || replicas === 0)
    .map(({ cluster, count }) => [cluster.name, count] as const);
  return {
    shares: Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1))),
    reasons,
    ...(problem && { problem }),
  };
}
