import type { Placement } from '../../../kube/api/contracts/federation/placement.ts';
import { kindKey } from '../api/names.ts';
import { isClusterWide } from '../templates/select.ts';
import { runsOnce } from '../templates/workload.ts';
import type { Fleet } from './fleet.ts';
import { memberOf } from './plan.ts';

type Spec = Placement['spec'];

/** What is kept from Placements that users have deleted, until their replacements are stored. */
export class Resets {
  readonly #specs = new Map<string, Spec>();
  readonly #policies = new Map<string, string>();

  add(key: string, spec: Spec, clusters: Fleet['clusters']): void {
    const { template, templateUid, templateVersion, formerClusters, dependencies, keptReplicas, anchors } = spec;
    const { claim, assignments = [] } = spec;
    const placed = runsOnce(kindKey(template))
      ? { claim, assignments }
      : { assignments: assignments.filter((one) => memberOf(one, clusters)) };
    if (claim && isClusterWide(claim.policy)) this.#policies.set(key, claim.policy);
    const kept = { template, templateUid, templateVersion, formerClusters, dependencies, keptReplicas, anchors };
    this.#specs.set(key, { ...kept, ...placed });
  }

  /** Nothing for a template that was created again. */
  spec(key: string, templateUid: string): Spec | undefined {
    const spec = this.#specs.get(key);
    return spec?.templateUid === templateUid ? spec : undefined;
  }

  /** Deleting a Placement must not free its template from a cluster-wide policy. */
  policy(key: string): string | undefined {
    return this.#policies.get(key);
  }

  delete(key: string): void {
    this.#specs.delete(key);
    this.#policies.delete(key);
  }
}
