import type { Pod } from '../../../../kube/api/core/v1.gen.ts';

/** Records a Warning event for the pod. */
export type ReportWarning = (pod: Pod, reason: string, message: string) => void;
