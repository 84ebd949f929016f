import { MAX_AMOUNT, quantityNumber } from '../../schema/scalars/quantity.ts';
import type { Node, Pod } from '../core/v1.gen.ts';

/** The simulated usage of each container of a pod, as quantities: "250m", "64Mi". Default: zero. */
export const usageAnnotations = {
  cpu: 'simulated.skiff.dev/cpu-usage',
  memory: 'simulated.skiff.dev/memory-usage',
} as const;

export const SIMULATED_LABEL = 'skiff.dev/simulated';

export const isSimulated = ({ metadata }: Pick<Node, 'metadata'>): boolean =>
  metadata.labels?.[SIMULATED_LABEL] === 'true';

/** Ends the API server's answer to a request for the kubelet of such a node. */
export const NO_KUBELET = 'is simulated: its pods run no program, so they have no logs, shell or ports';

/** In cores and bytes. */
export function simulatedUsage({ metadata }: Pod): { readonly cpu: number; readonly memory: number } {
  const amount = (name: string): number => {
    const text = metadata.annotations?.[name];
    if (text === undefined) return 0;
    try {
      return Math.min(Math.max(quantityNumber(text), 0), MAX_AMOUNT);
    } catch {
      return 0; // annotations are not validated
    }
  };
  return { cpu: amount(usageAnnotations.cpu), memory: amount(usageAnnotations.memory) };
}
