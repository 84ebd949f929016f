/** Changes of a pod's status that are over when it has come to rest, and that Services and Jobs act on. */

import type { Pod } from '../../src/kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import { containerStatuses } from './rest.ts';

export function setbacksOf(before: Pod, after: Pod): string[] {
  const found = isPodTerminal(before) && before.status.phase !== after.status.phase ? ['the final phase changed'] : [];
  const { startTime } = before.status;
  if (startTime && startTime !== after.status.startTime) found.push('the start time changed');
  for (const now of containerStatuses(after).filter(({ state }) => state.running)) {
    const was = containerStatuses(before).find(({ containerID }) => containerID === now.containerID);
    if (isPodTerminal(after)) found.push(`the pod ended while ${now.name} ran`);
    for (const field of ['started', 'ready'] as const)
      if (was?.[field] && !now[field]) found.push(`${now.name} ran on, and was no longer ${field}`);
  }
  return found;
}
