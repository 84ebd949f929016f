import type * as v1 from '../../../kube/api/autoscaling/v1.gen.ts';
import type * as v2 from '../../../kube/api/autoscaling/v2.gen.ts';
import type * as core from '../../../kube/api/core/v1.gen.ts';
import type * as events from '../../../kube/api/events/v1.gen.ts';
import { MAX_ANNOTATION_BYTES } from '../../../kube/api/machinery/annotations.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import {
  groupResourceName,
  type KubeObject,
  type Mutable,
  parseApiVersion,
} from '../../../kube/api/machinery/resource.ts';
import { modelOf } from '../../../kube/api/model.ts';
import { goJson } from '../../../kube/schema/errors/go-text.ts';
import { inKeyOrder, type JsonObject } from '../../../kube/schema/json/json.ts';
import type { ObjectSchema } from '../../../kube/schema/model.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { camelCased, goBehavior, metricStatusToV1, metricStatusToV2, metricToV1, metricToV2 } from './hpa.ts';

/** Converts between a served version and the storage version, keeping every field that the target can express. */
export interface Conversion {
  toStorage(object: Mutable<KubeObject>): Mutable<KubeObject>;
  fromStorage(object: KubeObject): KubeObject;
}

/** By served resource. The casts are safe because the objects were decoded with their schemas. */
const conversions: Readonly<Record<string, Conversion>> = {
  'events.events.k8s.io': {
    toStorage: (object) => eventToCore(object as unknown as events.Event) as unknown as Mutable<KubeObject>,
    fromStorage: (object) => eventFromCore(object as core.Event),
  },
  'horizontalpodautoscalers.autoscaling': {
    toStorage: (object) =>
      scalerToV2(object as unknown as v1.HorizontalPodAutoscaler) as unknown as Mutable<KubeObject>,
    fromStorage: (object) => scalerToV1(object as v2.HorizontalPodAutoscaler),
  },
};

/** Kinds whose versions differ, with each version's conversion. The storage version has none. */
const differing: Readonly<Record<string, Readonly<Record<string, Conversion | undefined>>>> = {
  Event: { v1: undefined, 'events.k8s.io/v1': conversions['events.events.k8s.io'] },
  HorizontalPodAutoscaler: {
    'autoscaling/v2': undefined,
    'autoscaling/v1': conversions['horizontalpodautoscalers.autoscaling'],
  },
};

/** Converts an object to another version; undefined if the versions do not differ or one is unknown. */
export function inVersion(
  object: JsonObject,
  apiVersion: string,
  minor?: Minor,
): { readonly schema: ObjectSchema; readonly object: JsonObject } | undefined {
  const { kind, apiVersion: from } = object;
  if (typeof kind !== 'string' || typeof from !== 'string') return undefined;
  const versions = Object.hasOwn(differing, kind) ? differing[kind] : undefined;
  if (!versions || !Object.hasOwn(versions, from) || !Object.hasOwn(versions, apiVersion)) return undefined;
  const { group, version } = parseApiVersion(apiVersion) ?? { group: '', version: apiVersion };
  const schema = modelOf(minor).kind(group, version, kind);
  if (!schema) return undefined;
  // Safe cast: the kind has conversions. Their results share parts with their inputs.
  const given = object as unknown as Mutable<KubeObject>;
  const stored = versions[from]?.toStorage(given) ?? given;
  return { schema, object: (versions[apiVersion]?.fromStorage(stored) ?? stored) as unknown as JsonObject };
}

/** A test for whether a built-in kind has a version in its own group. Undefined for custom resources. */
export function versionsKnown(
  group: string,
  kind: string,
  schema: ObjectSchema,
): ((apiVersion: string) => boolean) | undefined {
  if (schema.proto === undefined) return undefined;
  return (apiVersion) => {
    const gv = parseApiVersion(apiVersion);
    return gv?.group === group && modelOf(schema.minor).kind(group, gv.version, kind) !== undefined;
  };
}

export function conversionOf(served: ServedResource): Conversion {
  const name = groupResourceName({ group: served.group, resource: served.data.resource });
  const conversion = conversions[name];
  if (!conversion) throw new Error(`no conversion is registered for ${name} ${served.version}`);
  return conversion;
}

function eventToCore(event: events.Event): core.Event {
  const { regarding, note, reportingController, deprecatedSource, ...rest } = event;
  const { deprecatedFirstTimestamp, deprecatedLastTimestamp, deprecatedCount, ...same } = rest;
  return {
    ...same,
    apiVersion: 'v1',
    kind: 'Event',
    involvedObject: regarding,
    ...(note !== undefined && { message: note }),
    source: deprecatedSource,
    firstTimestamp: deprecatedFirstTimestamp,
    lastTimestamp: deprecatedLastTimestamp,
    ...(deprecatedCount !== undefined && { count: deprecatedCount }),
    reportingComponent: reportingController ?? '',
    reportingInstance: event.reportingInstance ?? '',
  };
}

function eventFromCore(event: core.Event): events.Event {
  const { involvedObject, message, source, firstTimestamp, lastTimestamp, count, reportingComponent, ...same } = event;
  return {
    kind: 'Event',
    apiVersion: 'events.k8s.io/v1',
    metadata: same.metadata,
    eventTime: same.eventTime as string,
    ...(same.series && { series: same.series as events.EventSeries }),
    ...(reportingComponent && { reportingController: reportingComponent }),
    ...(same.reportingInstance && { reportingInstance: same.reportingInstance }),
    ...(same.action && { action: same.action }),
    ...(same.reason && { reason: same.reason }),
    regarding: involvedObject,
    ...(same.related && { related: same.related }),
    ...(message && { note: message }),
    ...(same.type && { type: same.type }),
    deprecatedSource: source,
    deprecatedFirstTimestamp: firstTimestamp,
    deprecatedLastTimestamp: lastTimestamp,
    ...(count && { deprecatedCount: count }),
  };
}

const METRICS = 'autoscaling.alpha.kubernetes.io/metrics';
const BEHAVIOR = 'autoscaling.alpha.kubernetes.io/behavior';
const CONDITIONS = 'autoscaling.alpha.kubernetes.io/conditions';
const CURRENT = 'autoscaling.alpha.kubernetes.io/current-metrics';
const versionsOnly: ReadonlySet<string> = new Set([
  METRICS,
  BEHAVIOR,
  CONDITIONS,
  CURRENT,
  'autoscaling.alpha.kubernetes.io/scale-down-tolerance',
  'autoscaling.alpha.kubernetes.io/scale-up-tolerance',
]);

/** Drops the round-trip annotations of older versions, which autoscaling/v2 does not use. */
export function dropScalerAnnotations(metadata: { annotations?: Readonly<Record<string, string>> }): void {
  const names = Object.keys(metadata.annotations ?? {});
  if (!names.some((name) => versionsOnly.has(name))) return;
  const kept = Object.entries(metadata.annotations ?? {}).filter(([name]) => !versionsOnly.has(name));
  if (kept.length > 0) metadata.annotations = Object.fromEntries(kept);
  else delete metadata.annotations;
}

type Cpu = v2.MetricSpec & { readonly resource: NonNullable<v2.MetricSpec['resource']> };

const isCpu = (metric: v2.MetricSpec): metric is Cpu =>
  metric.type === 'Resource' &&
  metric.resource?.name === 'cpu' &&
  metric.resource.target.averageUtilization !== undefined;

const DEFAULT_UTILIZATION = 80;

/** autoscaling/v1 has fields only for CPU utilization. The rest of v2 goes into annotations. */
function scalerToV1(scaler: v2.HorizontalPodAutoscaler): v1.HorizontalPodAutoscaler {
  const { metrics: given, behavior, ...spec } = scaler.spec;
  const { currentMetrics: measured, conditions, ...status } = scaler.status;
  // Absent lists may be null.
  const metrics = given ?? [];
  const currentMetrics = measured ?? [];
  const cpu = metrics.find(isCpu);
  const others = metrics.filter((metric) => !isCpu(metric));
  const used = currentMetrics.flatMap(({ type, resource }) =>
    type === 'Resource' && resource?.name === 'cpu' ? (resource.current.averageUtilization ?? []) : [],
  );
  const annotations = inKeyOrder({
    ...scaler.metadata.annotations,
    ...(others.length > 0 && { [METRICS]: goJson(others.map(metricToV1)) }),
    ...(behavior && { [BEHAVIOR]: goJson(goBehavior(behavior)) }),
    ...(conditions?.length && { [CONDITIONS]: goJson(conditions) }),
    ...(currentMetrics.length > 0 && { [CURRENT]: goJson(currentMetrics.map(metricStatusToV1)) }),
  });
  const utilization = cpu?.resource.target.averageUtilization;
  const now = used.at(-1);
  return {
    kind: 'HorizontalPodAutoscaler',
    apiVersion: 'autoscaling/v1',
    metadata: Object.keys(annotations).length > 0 ? { ...scaler.metadata, annotations } : scaler.metadata,
    spec: { ...spec, ...(utilization !== undefined && { targetCPUUtilizationPercentage: utilization }) },
    status: {
      ...status,
      currentReplicas: status.currentReplicas ?? 0,
      ...(now !== undefined && { currentCPUUtilizationPercentage: now }),
    },
  };
}

function scalerToV2(scaler: v1.HorizontalPodAutoscaler): v2.HorizontalPodAutoscaler {
  const { targetCPUUtilizationPercentage, ...spec } = scaler.spec;
  const { currentCPUUtilizationPercentage: used, ...status } = scaler.status;
  const {
    [METRICS]: metricsText,
    [BEHAVIOR]: rulesText,
    [CONDITIONS]: conditionsText,
    [CURRENT]: currentText,
  } = scaler.metadata.annotations ?? {};
  const metadata = { ...scaler.metadata };
  dropScalerAnnotations(metadata);
  const behavior = parsed(rulesText, asBehavior);
  const conditions = parsed(
    conditionsText,
    eachOf((condition: v2.HorizontalPodAutoscalerCondition) => condition),
  );
  const cpuUsed =
    used === undefined
      ? undefined
      : [{ type: 'Resource', resource: { name: 'cpu', current: { averageUtilization: used } } }];
  // The annotation is more complete, so it wins.
  const currentMetrics = parsed(currentText, eachOf(metricStatusToV2)) ?? cpuUsed;
  const metrics: v2.MetricSpec[] = [...(parsed(metricsText, eachOf(metricToV2)) ?? [])];
  // Without any metric, the default is CPU utilization.
  const utilization = targetCPUUtilizationPercentage ?? (metrics.length === 0 ? DEFAULT_UTILIZATION : undefined);
  if (utilization !== undefined) {
    const target = { type: 'Utilization', averageUtilization: utilization };
    metrics.push({ type: 'Resource', resource: { name: 'cpu', target } });
  }
  return {
    kind: 'HorizontalPodAutoscaler',
    apiVersion: 'autoscaling/v2',
    metadata,
    spec: { ...spec, ...(metrics.length > 0 && { metrics }), ...(behavior && { behavior }) },
    status: { ...status, ...(currentMetrics && { currentMetrics }), ...(conditions && { conditions }) },
  };
}

/** Converts a list from an annotation. Throws for invalid contents, which `parsed` treats as absent. */
const eachOf =
  <From, To>(convert: (one: From) => To) =>
  (value: unknown): readonly To[] => {
    if (!Array.isArray(value)) throw new Error('not a list');
    return value.map(convert);
  };

/** Parses a round-trip annotation. An invalid one counts as absent, and validation checks the rest. */
function parsed<T>(text: string | undefined, read: (value: unknown) => T): T | undefined {
  if (text === undefined) return undefined;
  if (text.length > MAX_ANNOTATION_BYTES)
    throw errors.entityTooLarge(`an annotation has more than ${MAX_ANNOTATION_BYTES} bytes; use autoscaling/v2`);
  try {
    return read(jsonParse(text));
  } catch {
    return undefined;
  }
}

// Validation checks the nested fields.
const asBehavior = (value: unknown): v2.HorizontalPodAutoscalerBehavior | undefined => {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Error('not an object');
  const behavior = camelCased(value) as v2.HorizontalPodAutoscalerBehavior;
  return behavior.scaleUp || behavior.scaleDown ? behavior : undefined;
};
