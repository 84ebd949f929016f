import { cronjobs } from '../../../api/batch/v1.gen.ts';
import type { Claim, Placement } from '../../../api/contracts/federation/placement.ts';
import { isFederationTemplate } from '../../../api/contracts/federation-template.ts';
import { controllerOf } from '../../../api/machinery/owner-references.ts';
import type { KubeObject } from '../../../api/machinery/resource.ts';
import { deepEqual } from '../../../schema/json/equal.ts';
import { templateKey } from '../api/names.ts';
import { podTemplateOf } from '../templates/workload.ts';
import type { Activation } from './activation.ts';

/** For a Job from `kubectl create job --from`: the key of the CronJob template that owns it. */
export function cronJobKeyOf(kind: string, job: KubeObject): string | undefined {
  const owner = controllerOf(job);
  const isManual = kind === 'batch/Job' && isFederationTemplate(job) && owner?.kind === cronjobs.kind;
  return isManual ? templateKey(cronjobs, job.metadata.namespace, owner.name) : undefined;
}

export interface ManualJob {
  readonly job: KubeObject;
  readonly cronJob: KubeObject | undefined;
  /** The CronJob's. */
  readonly placement: Placement['spec'] | undefined;
  /** The Job's claim so far. */
  readonly previous: Claim | undefined;
  /** The claim of a policy that selects the Job itself. */
  readonly selected: Claim | undefined;
}

/** The Job runs where its CronJob's scheduled Jobs do. */
export function manualJobClaim({ job, cronJob, placement, previous, selected }: ManualJob): Activation {
  const claim = placement?.claim;
  if (previous) return { claim: claim ? { ...previous, suspension: claim.suspension } : previous };
  const clusterNames =
    placement?.assignments?.filter(({ replicas }) => replicas > 0).map(({ cluster }) => cluster) ?? [];
  if (!claim || clusterNames.length === 0) return { problem: 'its CronJob is not placed in any member' };
  // Anyone who may create a Job can name an owner, and must not gain more than a run of that CronJob.
  if (!selected && !deepEqual(podTemplateOf('batch/Job', job)?.spec, podTemplateOf('batch/CronJob', cronJob)?.spec))
    return { problem: "its pod template differs from its CronJob's; create it again, or select it with a policy" };
  const { propagateDeps, withheld } = selected ?? claim;
  const rules = { clusterAffinity: { clusterNames }, clusterTolerations: [{ operator: 'Exists' }] } as const;
  return { claim: { ...claim, propagateDeps, withheld, rules, overwrite: undefined, lazy: undefined } };
}
