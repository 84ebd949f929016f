import type { ResourceRequirements } from '../../../kube/api/core/v1.gen.ts';
import {
  compareQuantities,
  formatQuantity,
  newQuantity,
  quantityMillis,
  quantityUnits,
} from '../../../kube/schema/scalars/quantity.ts';

/** The resizable resources; 0 means unset. CPU in millicores, memory in bytes. */
export interface Amounts {
  readonly cpuRequest: number;
  readonly cpuLimit: number;
  readonly memoryRequest: number;
  readonly memoryLimit: number;
}

export const noAmounts: Amounts = { cpuRequest: 0, cpuLimit: 0, memoryRequest: 0, memoryLimit: 0 };

/** A missing container limit falls back to the pod-level one in `ofPod`. */
export function amountsOf(resources: ResourceRequirements | undefined, ofPod?: ResourceRequirements): Amounts {
  const { requests = {}, limits = {} } = resources ?? {};
  return {
    cpuRequest: quantityMillis(requests.cpu),
    cpuLimit: quantityMillis(limits.cpu) || quantityMillis(ofPod?.limits?.cpu),
    memoryRequest: quantityUnits(requests.memory),
    memoryLimit: quantityUnits(limits.memory) || quantityUnits(ofPod?.limits?.memory),
  };
}

export const sameAmounts = (a: Amounts, b: Amounts): boolean =>
  a.cpuRequest === b.cpuRequest &&
  a.cpuLimit === b.cpuLimit &&
  a.memoryRequest === b.memoryRequest &&
  a.memoryLimit === b.memoryLimit;

export const cpuQuantity = (milliCpu: number): string =>
  formatQuantity({ value: BigInt(milliCpu), scale: -3, format: 'DecimalSI' });

export const memoryQuantity = (amount: number): string => formatQuantity(newQuantity(amount, 'BinarySI'));

type List = Readonly<Record<string, string>>;

function sameList(a: List = {}, b: List = {}): boolean {
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && compareQuantities(a[name] ?? '0', b[name] ?? '0') === 0)
  );
}

/** Compares by value, so that "1" equals "1000m". */
export function sameRequirements(a: ResourceRequirements | undefined, b: ResourceRequirements | undefined): boolean {
  return a === b || (sameList(a?.requests, b?.requests) && sameList(a?.limits, b?.limits));
}
