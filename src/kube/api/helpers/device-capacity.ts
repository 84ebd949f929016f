import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import {
  compareQuantities,
  parseQuantity,
  type Quantity,
  quantityMilliValue,
  quantityValue,
} from '../../schema/scalars/quantity.ts';
import { isOnByDefault } from '../feature-gates.ts';
import type { DeviceCapacity } from '../resource/v1.gen.ts';

/** A request rounded up by the policy. Without a request, the policy's default applies, or else the whole capacity. */
export function capacityConsumed(
  { value, requestPolicy }: DeviceCapacity,
  wanted: string | undefined,
  minor = baselineMinor,
): Quantity {
  if (wanted === undefined) return parseQuantity(requestPolicy?.default ?? value);
  const { validRange, validValues } = requestPolicy ?? {};
  if (validValues) return parseQuantity(validValues.find((valid) => compareQuantities(wanted, valid) <= 0) ?? wanted);
  if (!validRange) return parseQuantity(wanted);
  const { min, step } = validRange;
  if (compareQuantities(wanted, min) < 0) return parseQuantity(min);
  if (step === undefined) return parseQuantity(wanted);
  // Before 1.38, every amount is first rounded up to a whole number.
  const hasFractions = isOnByDefault('DRAFractionalCapacityRange', minor);
  const units = hasFractions ? quantityMilliValue : quantityValue;
  const steps = (units(wanted) - units(min) + units(step) - 1n) / units(step);
  const amount = units(min) + steps * units(step);
  return { value: amount, scale: hasFractions ? -3 : 0, format: minor >= 37 ? parseQuantity(step).format : 'BinarySI' };
}
