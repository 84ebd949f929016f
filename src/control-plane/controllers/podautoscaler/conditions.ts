import type { HorizontalPodAutoscalerStatus } from '../../../kube/api/autoscaling/v2.gen.ts';
import { setCondition } from '../../../kube/api/machinery/conditions.ts';

export type StatusDraft = { -readonly [K in keyof HorizontalPodAutoscalerStatus]: HorizontalPodAutoscalerStatus[K] };

export interface ConditionText {
  readonly reason: string;
  readonly message: string;
}

/** The ScaledToZero condition tells the controller's own zero from a user's, which pauses autoscaling. */
export const scaledToZero = (isZero: boolean): ConditionText =>
  isZero
    ? { reason: 'ScaledToZero', message: 'the HPA controller scaled the workload to zero' }
    : { reason: 'NotScaledToZero', message: 'the HPA controller did not scale the workload to zero' };

export function setDraftCondition(
  draft: StatusDraft,
  type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited' | 'ScaledToZero',
  status: boolean,
  text: ConditionText,
  now: number,
): void {
  draft.conditions = setCondition(draft.conditions, { type, status: status ? 'True' : 'False', ...text }, now);
}
