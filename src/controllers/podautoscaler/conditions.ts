import type { HorizontalPodAutoscalerStatus } from '../../api/autoscaling/v2.gen.ts';
import { setCondition } from '../../api/machinery/conditions.ts';

export type StatusDraft = { -readonly [K in keyof HorizontalPodAutoscalerStatus]: HorizontalPodAutoscalerStatus[K] };

export interface ConditionText {
  readonly reason: string;
  readonly message: string;
}

export function setDraftCondition(
  draft: StatusDraft,
  type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited',
  status: boolean,
  { reason, message }: ConditionText,
  now: number,
): void {
  draft.conditions = setCondition(draft.conditions, { type, status: status ? 'True' : 'False', reason, message }, now);
}
