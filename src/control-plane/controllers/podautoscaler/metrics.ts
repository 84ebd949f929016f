/** Computes the replica proposal and the status of each metric type. */

import type {
  ContainerResourceMetricSource,
  ExternalMetricSource,
  HorizontalPodAutoscaler,
  MetricIdentifier,
  MetricSpec,
  MetricStatus,
  MetricTarget,
  MetricValueStatus,
  ObjectMetricSource,
  PodsMetricSource,
  ResourceMetricSource,
} from '../../../kube/api/autoscaling/v2.gen.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { labelSelector, printedSelector, type Selector, selectEverything } from '../../../kube/api/machinery/labels.ts';
import { formatQuantity, quantityMilliValue, quantityNumber } from '../../../kube/schema/scalars/quantity.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { MetricsClient } from './metrics-client.ts';
import {
  averageValueRatio,
  type Measured,
  type Proposal,
  replicasForAverage,
  replicasForPods,
  replicasForValue,
  type Samples,
  type Tolerances,
  utilizationRatio,
} from './replicas.ts';

/** The default tolerance. */
const TOLERANCE = 0.1;

export interface Target {
  readonly namespace: string;
  readonly selector: Selector;
  /** The pods that match `selector`. */
  readonly pods: readonly Pod[];
  readonly specReplicas: number;
  readonly statusReplicas: number;
}

export interface MetricProposal {
  readonly replicas: number;
  /** For messages: "cpu resource utilization (percentage of request)". */
  readonly name: string;
  readonly status: MetricStatus;
}

export class MetricError extends Error {
  /** The reason of the event and the condition: "FailedGetResourceMetric". */
  readonly reason: string;
  /**
   * The message of the event and the condition. The error's own message is for the log and the summary of all metrics.
   */
  readonly eventMessage: string;

  constructor(reason: string, eventMessage: string, message: string) {
    super(message);
    this.name = 'MetricError';
    this.reason = reason;
    this.eventMessage = eventMessage;
  }
}

export function tolerancesOf({ spec }: HorizontalPodAutoscaler): Tolerances {
  const { scaleUp, scaleDown } = spec.behavior ?? {};
  const of = (own: string | undefined) => (own === undefined ? TOLERANCE : quantityNumber(own));
  return { up: of(scaleUp?.tolerance), down: of(scaleDown?.tolerance) };
}

export interface MetricContext {
  readonly target: Target;
  readonly tolerances: Tolerances;
  readonly client: MetricsClient;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly minor: Minor;
}

/** Rejects with a MetricError. */
export async function evaluate(metric: MetricSpec, situation: MetricContext): Promise<MetricProposal> {
  const { type, resource, containerResource, pods, object, external } = metric;
  if (type === 'Resource' && resource) return ofResource(resource, situation);
  if (type === 'ContainerResource' && containerResource) return ofContainer(containerResource, situation);
  if (type === 'Pods' && pods) return ofPods(pods, situation);
  if (type === 'Object' && object) return ofObject(object, situation);
  if (type === 'External' && external) return ofExternal(external, situation);
  const eventMessage = `unknown metric source type "${type}"`;
  throw new MetricError('InvalidMetricSourceType', eventMessage, eventMessage);
}

async function ofResource({ name, target }: ResourceMetricSource, situation: MetricContext): Promise<MetricProposal> {
  const proposal = await fromUsage(name, target, undefined, situation).catch(
    failed('FailedGetResourceMetric', (eventMessage) => `failed to get ${name} resource metric value: ${eventMessage}`),
  );
  return {
    replicas: proposal.replicas,
    name: target.averageValue === undefined ? `${name} resource ${PERCENTAGE}` : `${name} resource`,
    status: { type: 'Resource', resource: { name, current: resourceStatus(name, proposal) } },
  };
}

async function ofContainer(
  { name, container, target }: ContainerResourceMetricSource,
  situation: MetricContext,
): Promise<MetricProposal> {
  const proposal = await fromUsage(name, target, container, situation).catch(
    failed(
      'FailedGetContainerResourceMetric',
      (eventMessage) => `failed to get ${container} container metric value: ${eventMessage}`,
    ),
  );
  return {
    replicas: proposal.replicas,
    name: target.averageValue === undefined ? `${name} container resource ${PERCENTAGE}` : `${name} resource`,
    status: {
      type: 'ContainerResource',
      containerResource: { name, container, current: resourceStatus(name, proposal) },
    },
  };
}

const PERCENTAGE = 'utilization (percentage of request)';

async function fromUsage(
  resource: string,
  { averageValue, averageUtilization }: MetricTarget,
  container: string | undefined,
  situation: MetricContext,
): Promise<Proposal> {
  const { namespace, selector, pods } = situation.target;
  if (averageValue === undefined && averageUtilization === undefined) {
    throw new Error(
      'invalid resource metric source: neither an average utilization target nor an average value (usage) target was set',
    );
  }
  try {
    const samples = await situation.client
      .resource(resource, namespace, selector, container)
      .catch(because(`unable to get metrics for resource ${resource}`));
    return replicasForPods(measured(samples, situation, resource === 'cpu'), () =>
      averageValue === undefined
        ? utilizationRatio(averageUtilization ?? 0, pods, resource, container, situation.minor)
        : averageValueRatio(quantityMilliValue(averageValue)),
    );
  } catch (error) {
    const what = averageValue === undefined ? 'utilization' : 'usage';
    throw new Error(`failed to get ${resource} ${what}: ${messageOf(error)}`);
  }
}

async function ofPods({ metric, target }: PodsMetricSource, situation: MetricContext): Promise<MetricProposal> {
  const { namespace, selector } = situation.target;
  const propose = async () => {
    const samples = await situation.client
      .pods(metric.name, namespace, selector, selectorOf(metric))
      .catch(because(`unable to get metric ${metric.name}`));
    const gauge = () => averageValueRatio(quantityMilliValue(target.averageValue ?? '0'));
    return replicasForPods(measured(samples, situation, false), gauge);
  };
  const { replicas, usage } = await propose().catch(
    failed('FailedGetPodsMetric', (eventMessage) => `failed to get pods metric value: ${eventMessage}`),
  );
  const status = { type: 'Pods', pods: { metric, current: { averageValue: milli(usage) } } };
  return { replicas, name: `pods metric ${metric.name}`, status };
}

async function ofObject(
  { describedObject, metric, target }: ObjectMetricSource,
  situation: MetricContext,
): Promise<MetricProposal> {
  const { namespace } = situation.target;
  const { kind, name } = describedObject;
  const read = () =>
    situation.client.object(metric.name, namespace, describedObject, selectorOf(metric)).catch((error: unknown) => {
      // Kubernetes' message has this order.
      throw new Error(`unable to get metric ${metric.name}: ${kind} on ${namespace} ${name}/${messageOf(error)}`);
    });
  const average = target.averageValue !== undefined;
  const { replicas, current } = await fromAmount(read, target, situation, 'object').catch(
    failed('FailedGetObjectMetric', (eventMessage) => {
      const why = average ? `failed to get ${metric.name} object metric: ${eventMessage}` : eventMessage;
      return `failed to get object metric value: ${why}`;
    }),
  );
  return {
    replicas,
    name: average && situation.minor < 38 ? nameOf(metric) : `${kind} metric ${metric.name}`,
    status: { type: 'Object', object: { metric, describedObject, current } },
  };
}

async function ofExternal({ metric, target }: ExternalMetricSource, situation: MetricContext): Promise<MetricProposal> {
  const { namespace } = situation.target;
  const read = async () => {
    const values = await situation.client
      .external(metric.name, namespace, selectorOf(metric))
      .catch(because(`unable to get external metric ${namespace}/${metric.name}/${printedSelector(metric.selector)}`));
    return values.reduce((sum, value) => sum + value, 0n);
  };
  const { replicas, current } = await fromAmount(read, target, situation, 'external').catch(
    failed('FailedGetExternalMetric', (eventMessage) => {
      const what =
        target.averageValue === undefined ? `external metric ${metric.name}` : `${metric.name} external metric`;
      return `failed to get ${metric.name} external metric value: failed to get ${what}: ${eventMessage}`;
    }),
  );
  return { replicas, name: nameOf(metric), status: { type: 'External', external: { metric, current } } };
}

/** For Object and External metrics, with a Value or AverageValue target. */
async function fromAmount(
  read: () => Promise<bigint>,
  { value, averageValue }: MetricTarget,
  { target, tolerances, minor }: MetricContext,
  source: string,
): Promise<{ readonly replicas: number; readonly current: MetricValueStatus }> {
  if (averageValue !== undefined) {
    const wanted = quantityMilliValue(averageValue);
    const { replicas, usage } = replicasForAverage(await read(), wanted, target.statusReplicas, tolerances);
    return { replicas, current: { averageValue: milli(minor >= 38 && target.statusReplicas === 0 ? 0n : usage) } };
  }
  if (value === undefined) {
    throw new Error(`invalid ${source} metric source: neither a value target nor an average value target was set`);
  }
  const about = { pods: target.pods, current: target.specReplicas, tolerances };
  const { replicas, usage } = replicasForValue(await read(), quantityMilliValue(value), about);
  return { replicas, current: { value: milli(usage) } };
}

const measured = (samples: Samples, { target, tolerances, now, minor }: MetricContext, isCpu: boolean): Measured => ({
  pods: target.pods,
  samples,
  isCpu,
  current: target.specReplicas,
  tolerances,
  now,
  ignoresSucceeded: minor >= 38,
});

const because = (what: string) => (error: unknown) => {
  throw new Error(`${what}: ${messageOf(error)}`);
};

const failed = (reason: string, sentence: (eventMessage: string) => string) => (error: unknown) => {
  const eventMessage = messageOf(error);
  throw new MetricError(reason, eventMessage, sentence(eventMessage));
};

const selectorOf = ({ selector }: MetricIdentifier): Selector =>
  selector ? labelSelector(selector) : selectEverything;

const nameOf = ({ name, selector }: MetricIdentifier): string =>
  `external metric ${name}(${printedSelector(selector)})`;

const milli = (value: bigint): string => formatQuantity({ value, scale: -3, format: 'DecimalSI' });

function resourceStatus(name: string, { usage, utilization }: Proposal): MetricValueStatus {
  const format = name === 'memory' ? 'BinarySI' : 'DecimalSI';
  return {
    averageValue: formatQuantity({ value: usage, scale: -3, format }),
    ...(utilization !== undefined && { averageUtilization: utilization }),
  };
}
