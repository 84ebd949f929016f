import { isFederationTemplate } from '../../../../kube/api/contracts/federation-template.ts';
import { defaultClass, isDefaultClass } from '../../../../kube/api/helpers/default-class.ts';
import type { Ingress, IngressClass } from '../../../../kube/api/networking/v1.gen.ts';
import type { ObjectRef } from '../../model/model.ts';

export const CLASS_NAME = 'skiff';
export const CONTROLLER_NAME = 'skiff.dev/ingress';
/** Whose defaults and matching rules a class has. */
export type Dialect = 'skiff' | 'nginx' | 'traefik';
/** A class has its dialect from its controller, so only someone who may create IngressClasses can turn one on. */
export const CONTROLLERS: Readonly<Record<Dialect, string>> = {
  skiff: CONTROLLER_NAME,
  nginx: 'skiff.dev/ingress-nginx',
  traefik: 'skiff.dev/traefik',
};
/** The controllers that the dialects stand in for. */
export const ORIGINAL_CONTROLLERS: ReadonlyMap<string | undefined, Dialect> = new Map([
  ['k8s.io/ingress-nginx', 'nginx'],
  ['traefik.io/ingress-controller', 'traefik'],
]);
export const DIALECTS = ['nginx', 'traefik', 'skiff'] as const;
export const DEFAULT_ANNOTATION = 'ingressclass.kubernetes.io/is-default-class';

export const dialectOf = ({ spec }: IngressClass): Dialect | undefined =>
  DIALECTS.find((dialect) => CONTROLLERS[dialect] === spec.controller);

/** The dialect that a class name such as "nginx-internal" suggests. */
export const dialectNamed = (name: string): Dialect | undefined => DIALECTS.find((dialect) => name.includes(dialect));

export const isOwnClass = (ingressClass: IngressClass): boolean => dialectOf(ingressClass) !== undefined;

export const classNameOf = ({ metadata, spec }: Ingress): string | undefined =>
  spec.ingressClassName ?? metadata.annotations?.['kubernetes.io/ingress.class'];

/** A copy of a class that has made room for a chart's. It serves that class's Ingresses until the hand-over. */
export const STAND_IN = {
  name: 'skiff-stand-in',
  of: 'skiff.dev/stands-in-for',
  /** The usual annotation would put the stand-in's name into new Ingresses. */
  isDefault: 'skiff.dev/stands-in-for-default',
} as const;

/** Returns a lookup of the class with which Skiff serves an Ingress. It finds none for other controllers' Ingresses. */
export function ownClassLookup(classes: readonly IngressClass[]): (ingress: Ingress) => IngressClass | undefined {
  const own = classes.filter(isOwnClass);
  const byName = new Map(own.map((one) => [one.metadata.name, one]));
  const standIn = byName.get(STAND_IN.name);
  const { [STAND_IN.of]: replaced, [STAND_IN.isDefault]: wasDefault } = standIn?.metadata.annotations ?? {};
  if (standIn && replaced && !byName.has(replaced)) byName.set(replaced, standIn);
  const fallback = wasDefault === 'true' ? standIn : defaultClass(own);
  return (ingress) => {
    if (isFederationTemplate(ingress)) return undefined;
    const name = classNameOf(ingress);
    return name === undefined ? fallback : byName.get(name);
  };
}

/** On Skiff's class: the class that is the default in its place. */
const YIELDED_ANNOTATION = 'skiff.dev/default-yielded-to';

/** For Skiff's class. A cluster with another class, or with an Ingress that has an address, already has a controller. */
export function newClassAnnotations(
  classes: readonly IngressClass[],
  ingresses: readonly Ingress[],
): Record<string, string> | undefined {
  const other = defaultClass(classes);
  if (other) return { [YIELDED_ANNOTATION]: other.metadata.name };
  const isAlone = classes.length === 0 && !ingresses.some(({ status }) => status.loadBalancer.ingress?.length);
  return isAlone ? { [DEFAULT_ANNOTATION]: 'true' } : undefined;
}

/** A patch of its annotations. Skiff's class stops being the default when another is, and is it again when that is deleted. */
export function defaultChange(
  own: IngressClass,
  classes: readonly IngressClass[],
): Record<string, string | null> | undefined {
  if (!isOwnClass(own)) return undefined;
  const other = defaultClass(classes.filter((one) => one !== own))?.metadata.name;
  const yieldedTo = own.metadata.annotations?.[YIELDED_ANNOTATION];
  const isDue = yieldedTo !== undefined && !classes.some(({ metadata }) => metadata.name === yieldedTo);
  if (other)
    return isDefaultClass(own) || isDue ? { [DEFAULT_ANNOTATION]: null, [YIELDED_ANNOTATION]: other } : undefined;
  return isDue ? { [DEFAULT_ANNOTATION]: 'true', [YIELDED_ANNOTATION]: null } : undefined;
}

/** The owner of the listeners that serve Ingresses. */
export const OWNER: ObjectRef = { kind: 'IngressClass', namespace: '', name: CLASS_NAME };
