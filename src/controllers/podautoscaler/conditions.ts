import type { HorizontalPodAutoscalerCondition, HorizontalPodAutoscalerStatus } from '../../api/autoscaling/v2.gen.ts';
import { formatTime } from '../../schema/scalars/time.ts';

export type StatusDraft = { -readonly [K in keyof HorizontalPodAutoscalerStatus]: HorizontalPodAutoscalerStatus[K] };

export interface ConditionText {
  readonly reason: string;
  readonly message: string;
}

/** `lastTransitionTime` changes only with the status. */
export function setCondition(
  draft: StatusDraft,
  type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited',
  status: boolean,
  { reason, message }: ConditionText,
  now: number,
): void {
  const { conditions = [] } = draft;
  const before = conditions.find((one) => one.type === type);
  const value = status ? 'True' : 'False';
  const condition: HorizontalPodAutoscalerCondition = {
    type,
    status: value,
    lastTransitionTime: before?.status === value ? before.lastTransitionTime : formatTime(now),
    reason,
    message,
  };
  draft.conditions = before ? conditions.map((one) => (one === before ? condition : one)) : [...conditions, condition];
}
