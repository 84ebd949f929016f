import type { Scale } from '../../../kube/api/autoscaling/v1.gen.ts';
import {
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerStatus,
  horizontalpodautoscalers,
  type MetricStatus,
} from '../../../kube/api/autoscaling/v2.gen.ts';
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { isConditionTrue } from '../../../kube/api/machinery/conditions.ts';
import { parseLabelSelector, type Selector } from '../../../kube/api/machinery/labels.ts';
import { parseApiVersion, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { ResourceCatalog } from '../../../kube/component-base/resource-catalog.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import type { JumpWatch } from '../../../lib/async/clock-jumps.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { writeStatus } from '../shared/write-status.ts';
import { AutoscalerMetrics, actionOf, type Outcome } from './autoscaler-metrics.ts';
import { applyBehavior, type History, newHistory, recordRecommendation, recordScaling } from './behavior.ts';
import { type ConditionText, type StatusDraft, scaledToZero, setDraftCondition } from './conditions.ts';
import { evaluate, MetricError, type MetricProposal, type Target, tolerancesOf } from './metrics.ts';
import { MetricsClient, noMatch } from './metrics-client.ts';
import { ResyncQueue } from './resync-queue.ts';
import { SelectedPods } from './selected-pods.ts';

const PERIOD_MS = 15_000;
const WORKERS = 5;

/**
 * Scales the targets of HorizontalPodAutoscalers according to their metrics.
 * https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/
 */
export function startHorizontalPodAutoscalerController(context: ControllerContext): ControllerHandle {
  const catalog = new ResourceCatalog(context);
  const controller = new HorizontalPodAutoscalerController(context, catalog);
  const handle = startReconciler(context, {
    name: 'horizontalpodautoscaler',
    workers: WORKERS,
    waitFor: [controller.autoscalers, controller.pods, catalog],
    observe: (queue) => controller.observe(queue),
    reconcile: (key) => controller.reconcile(key),
  });
  return {
    async stop() {
      catalog.stop();
      controller.stop();
      await handle.stop();
    },
  };
}

/** Aborts a reconcile whose conditions have already been set. */
class Failure extends Error {
  readonly kind: 'spec' | 'internal';

  constructor(message: string, kind: 'spec' | 'internal' = 'internal') {
    super(message);
    this.name = 'Failure';
    this.kind = kind;
  }
}

/** A target's Scale and resource. */
interface Found {
  readonly type: ResourceType;
  readonly scale: Scale;
}

class HorizontalPodAutoscalerController {
  readonly autoscalers: Informer<HorizontalPodAutoscaler>;
  readonly pods: Informer<Pod>;
  readonly #context: ControllerContext;
  readonly #minor: Minor;
  readonly #catalog: ResourceCatalog;
  readonly #recorder: EventRecorder;
  readonly #client: MetricsClient;
  readonly #metrics: AutoscalerMetrics | undefined;
  readonly #selected = new SelectedPods();
  /** By the autoscaler's key. */
  readonly #histories = new Map<string, History>();
  #rounds: ResyncQueue | undefined;
  #jumps: JumpWatch | undefined;

  constructor(context: ControllerContext, catalog: ResourceCatalog) {
    this.#context = context;
    this.#minor = (context.features ?? defaultFeatures).minor;
    this.#catalog = catalog;
    this.#recorder = context.recorder.as('horizontal-pod-autoscaler');
    this.#client = new MetricsClient(context, catalog);
    this.#metrics = context.metrics && new AutoscalerMetrics(context.metrics);
    this.autoscalers = context.informers.informer(horizontalpodautoscalers);
    this.pods = context.informers.informer(pods);
  }

  /** Before 1.37, a new or changed autoscaler waits for the next resync. */
  observe(queue: WorkQueue): (() => void)[] {
    const isPrompt = this.#minor >= 37;
    const rounds = new ResyncQueue(this.#context.clock, PERIOD_MS, (key) => queue.add(key));
    this.#rounds = rounds;
    // As after a restart, the stabilization windows begin again: no load was measured during a suspension.
    this.#jumps = this.#context.clock.onJump?.(() => this.#histories.clear());
    return [
      () => this.#jumps?.stop(),
      this.autoscalers.addHandler({
        onAdd: (autoscaler) => {
          (isPrompt ? queue : rounds).add(keyOf(autoscaler));
          this.#metrics?.counted(1);
        },
        onUpdate: (before, autoscaler) => {
          if (isPrompt && before.metadata.generation !== autoscaler.metadata.generation) queue.add(keyOf(autoscaler));
        },
        onDelete: (autoscaler) => {
          const key = keyOf(autoscaler);
          const { namespace = '', name } = autoscaler.metadata;
          rounds.delete(key);
          this.#histories.delete(key);
          this.#selected.delete(key);
          this.#metrics?.counted(-1);
          this.#metrics?.desired(namespace, name, undefined);
        },
      }),
    ];
  }

  stop(): void {
    this.#rounds?.stop();
  }

  async reconcile(key: string): Promise<void> {
    const { namespace, name } = splitKey(key);
    const autoscaler = this.autoscalers.store.get(namespace, name);
    if (!autoscaler) return;
    const started = this.#context.clock.now();
    const draft: StatusDraft = { ...autoscaler.status };
    let outcome: Outcome = { action: 'none', error: 'none' };
    try {
      const action = await this.#reconcileScale(key, autoscaler, draft);
      outcome = { action, error: 'none' };
    } catch (error) {
      outcome = { action: 'none', error: error instanceof Failure ? error.kind : 'internal' };
      this.#context.log.debug({ err: error, key }, 'failed to reconcile HorizontalPodAutoscaler');
    }
    await this.#write(autoscaler, draft);
    this.#metrics?.reconciled(outcome, this.#context.clock.now() - started);
    if (this.autoscalers.store.get(namespace, name)) this.#rounds?.add(key);
  }

  /** Scales the target and records the result in `draft`. Rejects if the reconcile is aborted. */
  async #reconcileScale(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    draft: StatusDraft,
  ): Promise<Outcome['action']> {
    const { clock } = this.#context;
    const { spec, metadata } = autoscaler;
    const scalesToZero = isOnByDefault('HPAScaleToZero', this.#minor);
    const { minReplicas: min = 1, maxReplicas: max, behavior } = spec;
    const setStatus = (...[type, status, text]: [Parameters<typeof setDraftCondition>[1], boolean, ConditionText]) =>
      setDraftCondition(draft, type, status, text, clock.now());

    const found = await this.#find(autoscaler, setStatus);
    if (this.#minor >= 37) draft.observedGeneration = metadata.generation;
    const current = found.scale.spec?.replicas ?? 0;
    this.#jumps?.check?.();
    const history = this.#histories.get(key) ?? newHistory(current, clock.now());
    this.#histories.set(key, history);
    let desired = current;
    let why = '';
    draft.currentReplicas = current;
    draft.currentMetrics = undefined;
    if (current === 0 && !(scalesToZero && isConditionTrue(draft.conditions, 'ScaledToZero'))) {
      setStatus('ScalingActive', false, {
        reason: 'ScalingDisabled',
        message: 'scaling is disabled since the replica count of the target is zero',
      });
    } else if (current > max) {
      desired = max;
      why = 'Current number of replicas above Spec.MaxReplicas';
    } else if (current < min) {
      desired = min;
      why = 'Current number of replicas below Spec.MinReplicas';
    } else {
      const proposal = await this.#measure(key, autoscaler, found, draft, setStatus);
      const recommendation = { current, desired: proposal.replicas, min, max, now: clock.now() };
      if (recommendation.desired > current) why = `${proposal.name} above target`;
      if (recommendation.desired < current) why = 'All metrics below target';
      const { replicas, stabilized, limited, limit } = applyBehavior(recommendation, behavior, history);
      this.#histories.set(key, recordRecommendation(history, recommendation, behavior));
      const ready = { reason: 'ReadyForNewScale', message: 'recommended size matches current size' };
      setStatus('AbleToScale', true, stabilized ?? ready);
      setStatus('ScalingLimited', limited, limit);
      desired = replicas;
    }
    if (desired !== current) {
      await this.#rescale(autoscaler, found, desired, why, setStatus);
      const scaled = recordScaling(this.#histories.get(key) ?? history, [current, desired], behavior, clock.now());
      this.#histories.set(key, scaled);
      draft.lastScaleTime = formatTime(clock.now());
      if (scalesToZero) setStatus('ScaledToZero', desired === 0, scaledToZero(desired === 0));
    }
    draft.desiredReplicas = desired;
    this.#metrics?.desired(metadata.namespace ?? '', metadata.name, desired);
    return actionOf(current, desired);
  }

  async #find(autoscaler: HorizontalPodAutoscaler, setStatus: SetCondition): Promise<Found> {
    const { apiVersion = '', kind, name } = autoscaler.spec.scaleTargetRef;
    const fail = (message: string, what: Failure['kind'] = 'internal'): never => {
      this.#recorder.event(autoscaler, 'Warning', 'FailedGetScale', message);
      setStatus('AbleToScale', false, {
        reason: 'FailedGetScale',
        message: `the HPA controller was unable to get the target's current scale: ${message}`,
      });
      throw new Failure(message, what);
    };
    const version = apiVersion === '' ? { group: '' } : parseApiVersion(apiVersion);
    if (!version) return fail(`unexpected GroupVersion string: ${apiVersion}`, 'spec');
    const type = this.#catalog.byKind(version.group, kind);
    if (!type) return fail(noMatch(version.group, kind));
    const resource = this.#context.client.resource(type);
    const scale = await resource
      .getSubresource<Scale>(autoscaler.metadata.namespace ?? '', name, 'scale')
      .catch((error: unknown) => fail(messageOf(error)));
    setStatus('AbleToScale', true, {
      reason: 'SucceededGetScale',
      message: "the HPA controller was able to get the target's current scale",
    });
    return { type, scale };
  }

  /** The largest proposal of all metrics. */
  async #measure(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    { type, scale }: Found,
    draft: StatusDraft,
    setStatus: SetCondition,
  ): Promise<MetricProposal> {
    try {
      const target = this.#targetOf(key, autoscaler, scale, setStatus);
      const members = await this.#context.memberPods?.current
        ?.workload(type, target.namespace, autoscaler.spec.scaleTargetRef.name, target.selector.toString())
        .catch((error: unknown) => {
          setStatus('ScalingActive', false, { reason: 'FailedGetMemberPods', message: messageOf(error) });
          throw error;
        });
      if (!members) return await this.#compare(autoscaler, target, this.#client, draft, setStatus);
      // The target is a federation template. Metrics propose a number of pods, of which a replica may have several.
      const { pods, podsPerReplica, incomplete } = members;
      const { specReplicas, statusReplicas } = target;
      const federated = {
        ...target,
        pods,
        specReplicas: specReplicas * podsPerReplica,
        statusReplicas: statusReplicas * podsPerReplica,
      };
      const client = new MetricsClient(this.#context, this.#catalog, members);
      const proposal = await this.#compare(autoscaler, federated, client, draft, setStatus);
      const replicas = Math.ceil(proposal.replicas / podsPerReplica);
      // The pods of a member that does not answer may be busy.
      return { ...proposal, replicas: incomplete ? Math.max(replicas, specReplicas) : replicas };
    } catch (error) {
      this.#recorder.event(autoscaler, 'Warning', 'FailedComputeMetricsReplicas', messageOf(error));
      throw error;
    }
  }

  async #compare(
    autoscaler: HorizontalPodAutoscaler,
    target: Target,
    client: MetricsClient,
    draft: StatusDraft,
    setStatus: SetCondition,
  ): Promise<MetricProposal> {
    const { clock } = this.#context;
    const { metrics = [] } = autoscaler.spec;
    const situation = { target, tolerances: tolerancesOf(autoscaler), client, now: clock.now(), minor: this.#minor };
    const statuses: MetricStatus[] = [];
    const errors: MetricError[] = [];
    let most: MetricProposal | undefined;
    for (const metric of metrics) {
      if (timeSlices.background.over) await timeSlices.background.next();
      const started = clock.now();
      const took = (outcome: Outcome) => this.#metrics?.computed(outcome, metric.type, clock.now() - started);
      try {
        const proposal = await evaluate(metric, situation);
        statuses.push(proposal.status);
        if (!most || proposal.replicas > most.replicas) most = proposal;
        took({ action: actionOf(autoscaler.status.currentReplicas ?? 0, proposal.replicas), error: 'none' });
      } catch (error) {
        if (!(error instanceof MetricError)) throw error;
        // Keeps the statuses aligned with `spec.metrics`.
        statuses.push({ type: '' });
        errors.push(error);
        this.#recorder.event(autoscaler, 'Warning', error.reason, error.eventMessage);
        took({ action: 'none', error: 'internal' });
      }
    }
    draft.currentMetrics = statuses;
    const [first] = errors;
    // Do not scale down while a metric is unavailable: it might need the current replicas.
    if (!most || (first && most.replicas < target.specReplicas)) {
      const { reason = '', eventMessage = '', message = '' } = first ?? {};
      setStatus('ScalingActive', false, {
        reason,
        message: `the HPA was unable to compute the replica count: ${eventMessage}`,
      });
      throw new Failure(
        `invalid metrics (${errors.length} invalid out of ${metrics.length}), first error is: ${message}`,
      );
    }
    setStatus('ScalingActive', true, {
      reason: 'ValidMetricFound',
      message: `the HPA was able to successfully calculate a replica count from ${most.name}`,
    });
    return most;
  }

  /** The pods that the target's scale selects. Fails if another autoscaler selects any of them. */
  #targetOf(
    key: string,
    autoscaler: HorizontalPodAutoscaler,
    { spec, status }: Scale,
    setStatus: SetCondition,
  ): Target {
    const { namespace = '' } = autoscaler.metadata;
    const fail = (reason: string, message: string, eventMessage = message): never => {
      this.#recorder.event(autoscaler, 'Warning', reason, message);
      setStatus('ScalingActive', false, {
        reason: reason === 'SelectorRequired' ? 'InvalidSelector' : reason,
        message: eventMessage,
      });
      throw new Failure(message);
    };
    const text = status?.selector ?? '';
    if (text === '') {
      return fail('SelectorRequired', 'selector is required', "the HPA target's scale is missing a selector");
    }
    let selector: Selector;
    try {
      selector = parseLabelSelector(text);
    } catch (error) {
      const why = `couldn't convert selector into a corresponding internal selector object: ${messageOf(error)}`;
      return fail('InvalidSelector', why);
    }
    this.#selected.set(key, namespace, selector);
    const selected = this.pods.store.list(namespace).filter(({ metadata }) => selector.matches(metadata.labels));
    const others = this.#selected.autoscalersOf(namespace, selected);
    if (others.length > 1) {
      const which =
        this.#minor >= 37
          ? `more than one HPA (e.g. [${others.slice(0, 2).join(' ')}])`
          : `multiple HPAs: [${others.join(' ')}]`;
      return fail('AmbiguousSelector', `pods by selector ${text} are controlled by ${which}`);
    }
    return {
      namespace,
      selector,
      pods: selected,
      specReplicas: spec?.replicas ?? 0,
      statusReplicas: status?.replicas ?? 0,
    };
  }

  async #rescale(
    autoscaler: HorizontalPodAutoscaler,
    { type, scale }: Found,
    replicas: number,
    why: string,
    setStatus: SetCondition,
  ): Promise<void> {
    const { namespace = '' } = autoscaler.metadata;
    const { name } = autoscaler.spec.scaleTargetRef;
    const resource = this.#context.client.resource(type);
    try {
      await retryOnConflict(async (attempt) => {
        const newest = attempt === 1 ? scale : await resource.getSubresource<Scale>(namespace, name, 'scale');
        // Someone may have scaled it to zero, which turns autoscaling off.
        if (newest.spec?.replicas !== scale.spec?.replicas) throw new Error('the target was scaled meanwhile');
        await resource.updateSubresource(namespace, name, 'scale', { ...newest, spec: { replicas } });
      });
    } catch (error) {
      const message = messageOf(error);
      const eventMessage = `New size: ${replicas}; reason: ${why}; error: ${message}`;
      this.#recorder.event(autoscaler, 'Warning', 'FailedRescale', eventMessage);
      setStatus('AbleToScale', false, {
        reason: 'FailedUpdateScale',
        message: `the HPA controller was unable to update the target scale: ${message}`,
      });
      throw new Failure(message);
    }
    setStatus('AbleToScale', true, {
      reason: 'SucceededRescale',
      message: `the HPA controller was able to update the target scale to ${replicas}`,
    });
    this.#recorder.event(autoscaler, 'Normal', 'SuccessfulRescale', `New size: ${replicas}; reason: ${why}`);
  }

  async #write(autoscaler: HorizontalPodAutoscaler, status: StatusDraft): Promise<void> {
    if (deepEqual(full(autoscaler.status), full(status))) return;
    const { client } = this.#context;
    try {
      await writeStatus(client, horizontalpodautoscalers, autoscaler, (newest) => ({ ...newest, status }));
    } catch (error) {
      this.#recorder.event(autoscaler, 'Warning', 'FailedUpdateStatus', messageOf(error));
    }
  }
}

type SetCondition = (type: Parameters<typeof setDraftCondition>[1], status: boolean, text: ConditionText) => void;

/** Zeros and empty lists may be absent on the wire. */
const full = (status: HorizontalPodAutoscalerStatus) => ({
  ...status,
  currentReplicas: status.currentReplicas ?? 0,
  currentMetrics: status.currentMetrics ?? [],
});
