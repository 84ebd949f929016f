import { type Pod, persistentvolumeclaims, pods } from '../../src/kube/api/core/v1.gen.ts';
import { keyOf } from '../../src/kube/client/store.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { applyMergePatch } from '../../src/kube/schema/patch/merge-patch.ts';
import { changedFacts, type Facts, factsOf } from './facts.ts';
import type { Mirror } from './mirror.ts';
import { type Answer, type Decision, patch, remove, type Step, type Write } from './steps.ts';

/** Steps that by themselves change nothing for other pending pods. */
const inert = ['create Pod', 'delete pending Pod', 'pod starts', 'pod status', 'heartbeat'];

/** What the harness does alike to both clusters. */
export abstract class Cluster {
  readonly mirror: Mirror;
  /** Each pod as it was sent, with later patches, because the API server changes selectors at creation. */
  readonly #drafts = new Map<string, object>();
  #facts: Facts = new Map();

  constructor(mirror: Mirror) {
    this.mirror = mirror;
  }

  /** Makes a write, waits until the scheduler is idle, and returns its decisions meanwhile. */
  protected abstract settleAfter(write: Write): Promise<readonly Decision[]>;

  async step(write: Step): Promise<Answer> {
    const isInert = inert.includes(write.title) && !this.mirror.get(pods, write.key)?.status.nominatedNodeName;
    const decisions = [...(await this.settleAfter(write))];
    const isPod = write.kind === pods.kind;
    if (isPod && !write.subresource) {
      const draft = write.patch ? applyMergePatch(this.#drafts.get(write.key), write.patch) : write.create;
      if (isJsonObject(draft)) this.#drafts.set(write.key, draft);
    }
    const hasEffect = decisions.length > 0 || !isInert;
    for (let known = hasEffect ? -1 : 0; known < decisions.length; ) {
      known = decisions.length;
      for (const key of this.mirror.pending.map(keyOf))
        for (const decision of await this.#retry(key)) decisions.push({ ...decision, isLate: true });
    }
    const before = this.#facts;
    this.#facts = factsOf(this.mirror);
    return { decisions, facts: changedFacts(before, this.#facts) };
  }

  /**
   * Only a new pod is sure to get a scheduling attempt. It shows whether a wake-up was missed, and has a current
   * message. A nominated pod that waits for victims or gates would lose its place.
   */
  async #retry(key: string): Promise<readonly Decision[]> {
    const pod = this.mirror.get(pods, key);
    if (!pod || pod.spec.nodeName) return [];
    const { nominatedNodeName } = pod.status;
    const isLeaving = ({ spec, metadata }: Pod) => spec.nodeName === nominatedNodeName && !!metadata.deletionTimestamp;
    if (nominatedNodeName && (pod.spec.schedulingGates || this.mirror.list(pods, isLeaving).length > 0)) return [];
    const decisions = [
      ...(await this.settleAfter(remove(pods, key))),
      ...(await this.settleAfter({ kind: pods.kind, key, create: this.#drafts.get(key) ?? {} })),
    ];
    for (const claim of this.mirror.list(persistentvolumeclaims)) {
      const [owner] = claim.metadata.ownerReferences ?? [];
      if (owner?.uid !== pod.metadata.uid) continue;
      decisions.push(
        ...(await this.settleAfter(
          patch('adopt', persistentvolumeclaims, keyOf(claim), { metadata: { ownerReferences: [owner] } }),
        )),
      );
    }
    return decisions;
  }

  protected forget(): void {
    this.#drafts.clear();
    this.#facts = new Map();
  }
}
