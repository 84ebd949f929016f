// The annotations that limit a pod's traffic.
import { QuantityError, quantityUnits } from '../../schema/scalars/quantity.ts';
import type { Pod } from '../core/v1.gen.ts';

export interface AnnotatedPod {
  readonly metadata: Pick<Pod['metadata'], 'annotations'>;
}

export const DIRECTIONS = ['ingress', 'egress'] as const;
export const annotationOf = (pod: AnnotatedPod | undefined, direction: string) =>
  pod?.metadata.annotations?.[`kubernetes.io/${direction}-bandwidth`];
export const isAnnotated = (pod: AnnotatedPod | undefined): boolean =>
  DIRECTIONS.some((one) => annotationOf(pod, one) !== undefined);

/** Bits per second, in the range that Kubernetes accepts; undefined for any other text. */
export function parseRate(text: string | undefined): number | undefined {
  try {
    const rate = quantityUnits(text);
    return rate >= 1e3 && rate <= 1e15 ? rate : undefined;
  } catch (error) {
    if (error instanceof QuantityError) return undefined;
    throw error;
  }
}

export const invalidRates = (pod: AnnotatedPod): string[] =>
  DIRECTIONS.filter((one) => annotationOf(pod, one) !== undefined && !parseRate(annotationOf(pod, one))).map(
    (one) => `kubernetes.io/${one}-bandwidth must be a quantity from 1k to 1P bits per second, such as "10M"`,
  );
