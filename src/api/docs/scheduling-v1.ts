/** `kubectl explain` text of scheduling/v1. */
export const schedulingV1Docs = `
PriorityClass: A named pod priority.
  value: How important; higher is more.
  globalDefault: Whether pods have it that name none.
  description: When to use it.
  preemptionPolicy: Whether less important pods make way; Never or PreemptLowerPriority.
`;
