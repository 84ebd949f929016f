import type { ResourceList } from '../../api/helpers/pod-resources.ts';
import { quantityNumber } from '../../schema/scalars/quantity.ts';

/** CPU in cores, memory in bytes. */
export interface Amounts {
  readonly cpu: number;
  readonly memory: number;
}

export const amountsOf = (list: ResourceList = {}): Amounts => ({
  cpu: quantityNumber(list.cpu ?? '0'),
  memory: quantityNumber(list.memory ?? '0'),
});

export const sumAmounts = (all: readonly Amounts[]): Amounts => ({
  cpu: all.reduce((sum, { cpu }) => sum + cpu, 0),
  memory: all.reduce((sum, { memory }) => sum + memory, 0),
});
