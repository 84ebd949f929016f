import { cronjobs } from '../../../kube/api/batch/v1.gen.ts';
import type { Claim, Placement } from '../../../kube/api/contracts/federation/placement.ts';
import { isFederationTemplate } from '../../../kube/api/contracts/federation-template.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { templateKey } from '../api/names.ts';
import { objectAt } from '../templates/json-path.ts';
import type { Activation } from './activation.ts';

/** For a Job from `kubectl create job --from`: the key of the CronJob template that owns it. */
export function cronJobKeyOf(kind: string, job: KubeObject): string | undefined {
  const owner = controllerOf(job);
  const isManual = kind === 'batch/Job' && isFederationTemplate(job) && owner?.kind === cronjobs.kind;
  return isManual ? templateKey(cronjobs, job.metadata.namespace, owner.name) : undefined;
}

/** The Jobs that were made from a CronJob by hand, and planned since its last reconcile. */
export class WaitingJobs {
  readonly #byCronJob = new Map<string, Set<string>>();

  add(cronJobKey: string, jobKey: string): void {
    getOrCreate(this.#byCronJob, cronJobKey, () => new Set()).add(jobKey);
  }

  /** Returns the keys of a CronJob's Jobs, and forgets them. */
  take(cronJobKey: string): Iterable<string> {
    const keys = this.#byCronJob.get(cronJobKey) ?? [];
    this.#byCronJob.delete(cronJobKey);
    return keys;
  }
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

const generatedLabel = /^(batch\.kubernetes\.io\/)?(controller-uid|job-name)$/;

/** What decides the rights and the number of a Job's pods, without the API server's additions. */
function podsOf(spec: JsonObject | undefined) {
  const labels = Object.entries(objectAt(spec, 'template', 'metadata', 'labels') ?? {});
  return [
    objectAt(spec, 'template', 'spec'),
    Object.fromEntries(labels.filter(([key]) => !generatedLabel.test(key))),
    objectAt(spec, 'template', 'metadata', 'annotations') ?? {},
    spec?.parallelism ?? 1,
    spec?.completions ?? 1,
    spec?.manualSelector ? spec.selector : null,
  ];
}

/** The Job runs where its CronJob's scheduled Jobs do. */
export function manualJobClaim({ job, cronJob, placement, previous, selected }: ManualJob): Activation {
  const claim = placement?.claim;
  if (previous) return { claim: claim ? { ...previous, suspension: claim.suspension } : previous };
  const clusterNames =
    placement?.assignments?.filter(({ replicas }) => replicas > 0).map(({ cluster }) => cluster) ?? [];
  if (!claim || clusterNames.length === 0) return { problem: 'its CronJob is not placed in any member' };
  // Anyone who may create a Job can name an owner, and must not gain more than a run of that CronJob.
  if (!selected && !deepEqual(podsOf(objectAt(job, 'spec')), podsOf(objectAt(cronJob, 'spec', 'jobTemplate', 'spec'))))
    return { problem: "its spec differs from its CronJob's; create it again, or select it with a policy" };
  const { propagateDeps, withheld } = selected ?? claim;
  const rules = { clusterAffinity: { clusterNames }, clusterTolerations: [{ operator: 'Exists' }] } as const;
  return { claim: { ...claim, propagateDeps, withheld, rules, overwrite: undefined, lazy: undefined } };
}
