/** The conditions through which the kubelet and, from 1.38, the scheduler handle a resize that does not fit its node. */
import type { PodCondition, PodStatus } from '../core/v1.gen.ts';

export const isResizeDeferred = ({ conditions }: PodStatus): boolean =>
  conditions?.some(({ type, reason }) => type === 'PodResizePending' && reason === 'Deferred') ?? false;

/** The scheduler sets this once it finds room. The kubelet removes it when it has tried the resize again. */
export const RESIZE_EVALUATED = { type: 'SchedulerEvaluationCompleted', reason: 'DeferredPodResize' } as const;

export const isResizeEvaluation = ({ type, reason }: PodCondition): boolean =>
  type === RESIZE_EVALUATED.type && reason === RESIZE_EVALUATED.reason;
