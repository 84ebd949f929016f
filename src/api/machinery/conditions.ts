import { formatTime } from '../../schema/scalars/time.ts';
import type { Condition } from '../meta/v1.gen.ts';

export const findCondition = <C extends { readonly type: string }>(
  conditions: readonly C[] | undefined,
  type: string,
): C | undefined => conditions?.find((condition) => condition.type === type);

/** The conditions with one set. Its `lastTransitionTime` changes only with its status. `now` is in milliseconds. */
export function setCondition(
  conditions: readonly Condition[] | undefined,
  condition: Omit<Condition, 'lastTransitionTime'>,
  now: number,
): readonly Condition[] {
  const old = findCondition(conditions, condition.type);
  const next = {
    ...condition,
    lastTransitionTime: old?.status === condition.status ? old.lastTransitionTime : formatTime(now),
  };
  return old ? (conditions ?? []).map((one) => (one === old ? next : one)) : [...(conditions ?? []), next];
}
