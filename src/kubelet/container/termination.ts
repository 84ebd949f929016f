/** Why the node ends a pod that nobody has deleted. The pod's phase becomes Failed. */
export interface Termination {
  readonly reason: string;
  readonly message: string;
  /** Message of the DisruptionTarget condition; absent if the pod is itself at fault. */
  readonly disruption?: string;
  /** Upper bound for the pod's own grace period. */
  readonly maxGraceSeconds: number;
}
