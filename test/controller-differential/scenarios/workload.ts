/** Changes that apply to every owner of pods. */

import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import { valueAt, withValue } from '../../differential/json-paths.ts';
import type { KindName } from '../kinds.ts';
import { BROKEN_IMAGE, MIN_READY_SECONDS, SHARED_NODE, type Step, type Target } from '../steps.ts';
import { labels, merged } from '../templates.ts';
import { create, type Move, patch, type Script } from './script.ts';

/** One workload named "web", with a record of its spec from which it can be created again. */
export class Workload {
  readonly target: Target;
  readonly #script: Script;
  #spec: JsonObject;

  constructor(script: Script, kind: KindName, spec: JsonObject) {
    this.#script = script;
    this.target = { kind, name: 'web' };
    this.#spec = spec;
  }

  create(...before: Step[]): void {
    const metadata = this.#script.sometimes(3, { labels: { team: 'a' }, annotations: { note: 'first' } });
    if (before.length > 0) this.#script.add(...before);
    this.#script.add(create(this.target.kind, 'web', { spec: this.#spec }, metadata));
    this.#noteStrategy();
  }

  change(spec: JsonObject): void {
    this.#spec = merged(this.#spec, spec);
    this.#script.add(patch(this.target, { spec }));
    if ('replicas' in spec) this.#script.resyncBudget();
    this.#noteStrategy();
  }

  #noteStrategy(): void {
    this.#script.hasRecreateStrategy = valueAt(this.#spec, ['strategy', 'type']) === 'Recreate';
  }

  readonly scale: Move = () => this.change({ replicas: this.#script.pick(0, 1, 2, 3, 4, 5) });

  readonly update: Move = () => {
    const image = this.#script.pick('v1', 'v2', 'v2', 'v3', BROKEN_IMAGE);
    const containers = withValue(valueAt(this.#spec, ['template', 'spec', 'containers']), [0, 'image'], image);
    this.change({ template: { spec: { containers } } });
  };

  readonly relabelTemplate: Move = () =>
    this.change({ template: { metadata: { labels: { tier: this.#script.pick('a', 'b', null) } } } });

  readonly annotate: Move = () => {
    const annotations = { 'kubernetes.io/change-cause': this.#script.pick('one', 'two', null) };
    this.#script.add(patch(this.target, { metadata: { annotations } }));
  };

  readonly delayAvailability: Move = () => {
    this.change({ minReadySeconds: this.#script.pick(0, MIN_READY_SECONDS) });
    this.#script.kubelet();
    this.#script.add({ do: 'mature' });
  };

  /** Its new pods are refused for a while. */
  readonly obstruct: Move = () => {
    this.change({ template: { spec: { priorityClassName: 'missing' } } });
    this.#script.kubelet();
    this.change({ template: { spec: { priorityClassName: null } } });
  };

  /** Removes what earlier versions did not write. */
  readonly forgetStatus: Move = () => {
    const body =
      this.target.kind === 'Job'
        ? { ready: null, terminating: null }
        : { observedGeneration: null, availableReplicas: null, numberAvailable: null };
    this.#script.add({ do: 'status', target: this.target, body });
  };

  /** Deletes it, and may create it again over what is left. */
  end(): void {
    const script = this.#script;
    const policy = script.pick('Background', 'Foreground', 'Orphan');
    script.add({ do: 'delete', target: this.target, policy });
    script.resyncBudget();
    if (script.chance.oneIn(2)) script.add({ do: 'stop' });
    this.create();
    script.resyncBudget();
    script.tick();
    // The peer's new set waits out its backoff after its predecessor's pod has gone.
    if (this.target.kind === 'StatefulSet') script.add({ do: 'resync', kind: 'StatefulSet' });
  }
}

/** Half of the templates name their node, so that their pods terminate gracefully even if they never ran. */
export async function podTemplate(script: Script): Promise<JsonObject> {
  const template = await script.templates.pod();
  return merged(template, {
    spec: { affinity: { nodeAffinity: null }, ...script.sometimes(2, { nodeName: SHARED_NODE }) },
  });
}

export const selectorOf = (script: Script): JsonObject =>
  script.chance.oneIn(4)
    ? { matchExpressions: [{ key: 'app', operator: 'In', values: ['web'] }] }
    : { matchLabels: labels };

export function podMoves(script: Script): Move[] {
  return [
    () => script.add({ do: 'delete', target: script.pod() }),
    () => script.add({ do: 'evict', target: script.pod() }),
    () => script.add({ do: 'report', target: script.pod('running'), state: script.pick(0, 1, 'preempted') }),
    () =>
      script.add({ do: 'report', target: script.pod('running'), state: script.pick('unready', 'unready', 'ready') }),
    () => {
      script.add(patch(script.pod(), { metadata: { labels: { app: 'debug' } } }));
      script.resyncBudget();
      script.kubelet();
      script.add(patch(script.pod('released'), { metadata: { labels } }));
    },
  ];
}

export const budgetSpec = (script: Script): JsonObject => ({
  minAvailable: null,
  maxUnavailable: null,
  [script.pick('minAvailable', 'maxUnavailable')]: script.pick(0, 1, 2, '30%', '50%', '100%'),
  unhealthyPodEvictionPolicy: script.pick(null, 'AlwaysAllow'),
});

/** Sometimes a Service and a PodDisruptionBudget for the workload's pods. */
export function companions(script: Script): Step[] {
  const service = { selector: labels, ports: [{ port: 80 }], ...script.sometimes(2, { clusterIP: 'None' }) };
  const budget = merged({ selector: script.pick({}, selectorOf(script), selectorOf(script)) }, budgetSpec(script));
  script.hasBudget = script.chance.oneIn(3);
  return [
    ...(script.chance.oneIn(5) ? [create('Service', 'web', { spec: service })] : []),
    ...(script.hasBudget ? [create('PodDisruptionBudget', 'web', { spec: budget })] : []),
  ];
}
