import type { Pod } from '../../../api/core/v1.gen.ts';
import type { KubeObject } from '../../../api/resource.ts';
import { parseTemplateKey } from '../api/names.ts';
import type { Assignment, Claim, Placement } from '../api/placement.ts';
import { strategyOf } from '../scheduling/divide.ts';
import { withDraining } from '../scheduling/drain.ts';
import type { Cluster } from '../scheduling/eligibility.ts';
import { type Decision, schedule } from '../scheduling/schedule.ts';
import { dependenciesOf, hasVolumes, isWorkload, podOf, replicasOf, runsOnce } from '../templates/workload.ts';

export interface PlanInput {
  readonly key: string;
  readonly kind: string;
  readonly template: KubeObject;
  readonly claim: Claim | undefined;
  readonly previous: Placement['spec'] | undefined;
  readonly clusters: readonly Cluster[];
  /** Clusters with a workload that references the template. */
  readonly neededIn: readonly string[];
  /** Clusters with a workload of the same policy and namespace. */
  readonly siblingsIn: readonly string[];
  free(cluster: string, pod: Pod | undefined): number;
  ready(cluster: string): number;
  readonly now: number;
}

export interface Plan extends Pick<Decision, 'reasons' | 'problem' | 'recheckAt'> {
  readonly spec: Placement['spec'] & { readonly assignments: readonly Assignment[] };
}

/** Stands for the workloads of one policy in one namespace. Template keys never start with "@". */
export const siblingGroup = (claim: Claim, namespace: string): string => `@${claim.policy}/${namespace}`;

/** Decides where the copies of a template belong. */
export function plan(input: PlanInput): Plan {
  const { key, kind, template, claim, previous, clusters } = input;
  const ref = parseTemplateKey(key);
  const workload = isWorkload(kind, template);
  const rules = claim?.rules ?? {};
  // Where a policy picks some of its clusters, its other objects go where its workloads went.
  const follows =
    !workload && input.siblingsIn.length > 0 && Boolean(rules.spreadConstraints?.length || rules.clusterAffinities);
  const shares = Object.fromEntries(
    (previous?.assignments ?? [])
      .filter(({ replicas, draining }) => replicas > 0 || !draining)
      .map((one) => [one.cluster, one.replicas]),
  );
  const isSingle = runsOnce(kind) || kind === 'batch/CronJob';
  const decision =
    claim && !follows
      ? schedule({
          rules,
          replicas: replicasOf(template) ?? (isSingle && strategyOf(rules) !== 'duplicated' ? 1 : undefined),
          pinned: runsOnce(kind) || (hasVolumes(kind, template) && !claim.moveVolumes),
          seeds: { selection: siblingGroup(claim, ref.namespace), remainder: key },
          clusters,
          free: (cluster) => input.free(cluster, podOf(kind, template)),
          previous: previous?.claim && {
            rules: previous.claim.rules,
            shares,
            home: previous.home ?? {},
            failedOver: previous.failedOver ?? [],
          },
          now: input.now,
        })
      : undefined;

  const isServing = (name: string) => clusters.some((cluster) => cluster.name === name && !cluster.outage);
  const own = withDraining(decision?.shares ?? {}, workload && !runsOnce(kind) ? (previous?.assignments ?? []) : [], {
    ready: input.ready,
    isServing,
  });
  const reasons = new Map(decision?.reasons);
  const followers: Assignment[] = [];
  for (const { name: cluster } of clusters) {
    if (own.some((assignment) => assignment.cluster === cluster)) continue;
    const isReferenced = input.neededIn.includes(cluster);
    const isNeeded = isReferenced || (!workload && input.siblingsIn.includes(cluster));
    if (isNeeded) followers.push({ cluster, replicas: 1 });
    if (isNeeded)
      reasons.set(cluster, isReferenced ? 'a workload here references it' : 'a workload of the same policy runs here');
    else if (!decision) reasons.set(cluster, 'no workload here needs it');
  }
  const dependencies = claim?.propagateDeps === false ? [] : dependenciesOf(kind, template);
  return {
    spec: {
      template: ref,
      claim,
      assignments: [...own, ...followers].sort((a, b) => (a.cluster < b.cluster ? -1 : 1)),
      home: decision?.home,
      failedOver: decision?.failedOver.length ? decision.failedOver : undefined,
      dependencies: dependencies.length > 0 ? dependencies : undefined,
    },
    reasons,
    problem: decision?.problem,
    recheckAt: decision?.recheckAt,
  };
}
