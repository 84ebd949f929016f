import { isFederationTemplate } from '../../../api/contracts/federation-template.ts';
import { isDefaultClass } from '../../../api/helpers/default-class.ts';
import type { Ingress, IngressClass } from '../../../api/networking/v1.gen.ts';
import type { ObjectRef } from '../model/model.ts';

export const CLASS_NAME = 'skiff';
export const CONTROLLER_NAME = 'skiff.dev/ingress';
export const DEFAULT_ANNOTATION = 'ingressclass.kubernetes.io/is-default-class';

export const isOwnClass = ({ spec }: IngressClass): boolean => spec.controller === CONTROLLER_NAME;

/** Returns a test for the Ingresses that Skiff serves: those of any class with its controller. */
export function ownershipTest(classes: readonly IngressClass[]): (ingress: Ingress) => boolean {
  const own = classes.filter(isOwnClass);
  const names = new Set(own.map(({ metadata }) => metadata.name));
  const servesUnclassed = own.some(isDefaultClass);
  return (ingress) => {
    if (isFederationTemplate(ingress)) return false;
    const { metadata, spec } = ingress;
    const name = spec.ingressClassName ?? metadata.annotations?.['kubernetes.io/ingress.class'];
    return name === undefined ? servesUnclassed : names.has(name);
  };
}

/** A cluster with another class, or with an Ingress that has an address, already has a controller. */
export const mayBecomeDefault = (classes: readonly IngressClass[], ingresses: readonly Ingress[]): boolean =>
  classes.length === 0 && !ingresses.some(({ status }) => status.loadBalancer.ingress?.length);

export const mustYieldDefault = (own: IngressClass, classes: readonly IngressClass[]): boolean =>
  isOwnClass(own) && isDefaultClass(own) && classes.some((other) => other !== own && isDefaultClass(other));

/** The owner of the listeners that serve Ingresses. */
export const OWNER: ObjectRef = { kind: 'IngressClass', namespace: '', name: CLASS_NAME };
