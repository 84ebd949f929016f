import type { Claim, Placement } from '../../../api/contracts/federation/placement.ts';
import { Demand } from './demand.ts';

/** In a Demand that does not depend on the cluster. */
const EVERYWHERE = [''];

/** The policy settings that workloads pass on to the objects they reference. */
export class Inherited {
  readonly #preserve = new Demand();
  readonly #overwrite = new Demand();
  readonly #paused = new Demand();

  /** Records a workload's Placement, or its deletion. Returns the dependencies whose settings have changed. */
  set(key: string, spec: Placement['spec'] | undefined): readonly string[] {
    const { claim, dependencies = [], paused = [], assignments = [] } = spec ?? {};
    const overwritten = assignments
      .map(({ cluster }) => cluster)
      .filter((cluster) => this.overwrites(key, claim, cluster));
    return [
      ...this.#preserve.set(key, claim?.preserve ? dependencies : [], EVERYWHERE),
      ...this.#overwrite.set(key, overwritten.length > 0 ? dependencies : [], overwritten),
      ...this.#paused.set(key, paused.length > 0 ? dependencies : [], paused),
    ];
  }

  preserves(key: string): boolean {
    return this.#preserve.clustersOf(key).length > 0;
  }

  /** An object with a policy of its own inherits nothing. */
  overwrites(key: string, claim: Claim | undefined, cluster: string): boolean {
    return claim ? claim.overwrite === true : this.#overwrite.clustersOf(key).includes(cluster);
  }

  pauses(key: string, claim: Claim | undefined, cluster: string): boolean {
    if (!claim) return this.#paused.clustersOf(key).includes(cluster);
    const { dispatching, dispatchingOnClusters } = claim.suspension ?? {};
    return Boolean(dispatching || dispatchingOnClusters?.clusterNames?.includes(cluster));
  }
}
