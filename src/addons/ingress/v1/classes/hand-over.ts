// `skiff ingress hand-over` gives the IngressClass "skiff" to another controller, so that no Ingress has to change.
import type { ConfigMap } from '../../../../kube/api/core/v1.gen.ts';
import { isDefaultClass } from '../../../../kube/api/helpers/default-class.ts';
import type { Draft } from '../../../../kube/api/machinery/resource.ts';
import type { IngressClass } from '../../../../kube/api/networking/v1.gen.ts';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';
import { jsonParse } from '../../../../lib/json-parse.ts';
import { CLASS_NAME, CONTROLLER_NAME, DEFAULT_ANNOTATION, isOwnClass, STAND_IN } from './class.ts';

/** The ConfigMap that records it. A class's controller is immutable, so classes are deleted, and this keeps their copies. */
export const HAND_OVER = { namespace: 'kube-system', name: 'skiff-ingress-hand-over' } as const;

/** On the class "skiff" while it is another controller's: the name of that controller's own class. */
export const HANDED_OVER_ANNOTATION = 'skiff.dev/handed-over-to';

export interface HandOver {
  /** The other controller's IngressClass. */
  readonly to: string;
  /** "requested" until that class exists and its controller has started, and "returning" after `skiff ingress serve`. */
  readonly state: 'requested' | 'active' | 'returning';
  readonly saved: readonly SavedClass[];
  /** After an uninstall, the class `to` returns at this time, and a stand-in serves until then. */
  readonly returnsAt?: number;
}

/** `helm uninstall --wait` would wait for a class that has returned under the name of the chart's. */
export const RETURN_DELAY_MS = 30_000;

interface SavedClass {
  readonly name: string;
  readonly controller: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export const saveClass = ({ metadata: { name, labels = {}, annotations = {} }, spec }: IngressClass): SavedClass => ({
  name,
  controller: spec.controller ?? CONTROLLER_NAME,
  labels,
  annotations,
});

export function standInFor({ name, controller, annotations: own }: SavedClass): Draft<IngressClass> {
  const { [DEFAULT_ANNOTATION]: isDefault, ...kept } = own;
  const annotations = { ...kept, [STAND_IN.of]: name, ...(isDefault && { [STAND_IN.isDefault]: isDefault }) };
  return { metadata: { name: STAND_IN.name, annotations }, spec: { controller } };
}

export const findStandIn = (classes: readonly IngressClass[]): IngressClass | undefined =>
  classes.find(
    (one) => one.metadata.name === STAND_IN.name && isOwnClass(one) && one.metadata.annotations?.[STAND_IN.of],
  );

export const encodeHandOver = ({ to, state, saved, returnsAt }: HandOver) => ({
  to,
  state,
  saved: JSON.stringify(saved),
  ...(returnsAt !== undefined && { returnsAt: String(returnsAt) }),
});

const strings = (value: unknown): Record<string, string> =>
  Object.fromEntries(Object.entries(isJsonObject(value) ? value : {}).map(([key, text]) => [key, String(text)]));

/** Throws if the record is damaged: a class that returned without its annotations could lose an allowlist. */
export function decodeHandOver({ data = {} }: Pick<ConfigMap, 'data'>): HandOver {
  const state = (['requested', 'active', 'returning'] as const).find((one) => one === data.state);
  const list: unknown = jsonParse(data.saved ?? 'null');
  if (!data.to || !state || !Array.isArray(list) || !list.every(isJsonObject))
    throw new Error(
      `the ConfigMap ${HAND_OVER.namespace}/${HAND_OVER.name} is damaged; delete it and the IngressClass ${CLASS_NAME}`,
    );
  const saved = list.map(({ name, controller, labels, annotations }) => ({
    name: String(name),
    controller: String(controller),
    labels: strings(labels),
    annotations: strings(annotations),
  }));
  return { to: data.to, state, saved, ...(data.returnsAt && { returnsAt: Number(data.returnsAt) }) };
}

export const isHandedOver = ({ metadata }: IngressClass): boolean =>
  metadata.name === CLASS_NAME && metadata.annotations?.[HANDED_OVER_ANNOTATION] !== undefined;

export type HandOverStep =
  | { readonly type: 'record'; readonly handOver: HandOver }
  | { readonly type: 'delete'; readonly ingressClass: IngressClass }
  | { readonly type: 'create'; readonly ingressClass: Draft<IngressClass> }
  | { readonly type: 'finish' };

/** The next write. A class is saved before it is deleted, so a new leader can continue after any step. */
export function nextStep(
  handOver: HandOver,
  classes: readonly IngressClass[],
  now: number,
  isStarting: (target: IngressClass) => boolean = () => false,
): HandOverStep | undefined {
  const { to, state, saved, returnsAt = 0 } = handOver;
  const named = (name: string) => classes.find(({ metadata }) => metadata.name === name);
  const own = named(CLASS_NAME);
  const target = classes.find((one) => one.metadata.name === to && !isOwnClass(one));
  if (state === 'requested') {
    if (!target || isStarting(target)) return undefined;
    const all = [...saved, ...(own && isOwnClass(own) ? [saveClass(own)] : [])];
    return { type: 'record', handOver: { to, state: 'active', saved: all } };
  }
  const standIn = findStandIn(classes);
  if (state === 'active' && target) {
    if (standIn) return { type: 'delete', ingressClass: standIn };
    if (own) return isOwnClass(own) ? { type: 'delete', ingressClass: own } : undefined;
    const wasDefault = saved.some(
      ({ name, annotations }) => name === CLASS_NAME && annotations[DEFAULT_ANNOTATION] === 'true',
    );
    const isDefault = wasDefault && !classes.some(isDefaultClass);
    const annotations = { [HANDED_OVER_ANNOTATION]: to, ...(isDefault && { [DEFAULT_ANNOTATION]: 'true' }) };
    return { type: 'create', ingressClass: { metadata: { name: CLASS_NAME, annotations }, spec: target.spec } };
  }
  // Recorded first, because the class that returns may have the name of the one that is gone.
  if (state === 'active')
    return { type: 'record', handOver: { ...handOver, state: 'returning', returnsAt: now + RETURN_DELAY_MS } };
  if (own && isHandedOver(own)) return { type: 'delete', ingressClass: own };
  const absent = saved.filter(({ name }) => !named(name));
  const delayed = absent.find(({ name }) => name === to && now < returnsAt);
  if (delayed && !named(STAND_IN.name)) return { type: 'create', ingressClass: standInFor(delayed) };
  const missing = absent.find((one) => one !== delayed);
  if (delayed && !missing) return undefined;
  if (!missing) return standIn ? { type: 'delete', ingressClass: standIn } : { type: 'finish' };
  const { controller, ...metadata } = missing;
  return { type: 'create', ingressClass: { metadata, spec: { controller } } };
}
