import type { Pod } from '../core/v1.gen.ts';
import { podCondition } from '../helpers/pod-status.ts';

/** The reason of the DisruptionTarget condition of a pod that failed because its node was stopped. */
export const NODE_STOPPED = 'NodeStopped';

export const failedWithNode = (pod: Pod): boolean => podCondition(pod, 'DisruptionTarget')?.reason === NODE_STOPPED;

/**
 * On a pod with `restartPolicy: Never`, as "true": a container with a control annotation that stops with its node
 * stays in the pod, so that it can be started again with its files.
 */
export const HOLD_ANNOTATION = 'skiff.dev/hold-after-node-stop';
