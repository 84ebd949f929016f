import { HOLD_FOR_REPLICAS, HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { CheckResult } from '../../../lib/check-result.ts';

/** Warns of an unfinished restore, which can wait for the user while every pod looks healthy. */
export function checkRestore(volumes: readonly KubeObject[], listCommand: string): CheckResult[] {
  const { length } = volumes.map(holdOf).filter((hold) => hold === HOLD_FOR_RESTORE || hold === HOLD_FOR_REPLICAS);
  if (length === 0) return [];
  const message = `unfinished for ${length} ${length === 1 ? 'volume' : 'volumes'}`;
  return [{ name: 'restore', healthy: true, message, warning: `See what it waits for: ${listCommand}` }];
}
