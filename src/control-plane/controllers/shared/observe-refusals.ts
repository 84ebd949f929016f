import { resourcequotas, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { keyOf } from '../../../kube/client/store.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { ControllerContext } from './context.ts';

/**
 * Ends the backoff of a namespace's failing owners when a common reason to refuse their pods may have gone. A quota's
 * usage is left out, because it changes with every pod. Returns functions that remove the handlers.
 */
export function observeRefusals(
  informers: ControllerContext['informers'],
  owners: Pick<Informer<KubeObject>, 'store'>,
  queue: WorkQueue,
): (() => void)[] {
  const retry = ({ metadata }: KubeObject) => {
    for (const key of owners.store.list(metadata.namespace).map(keyOf)) if (queue.numRequeues(key) > 0) queue.add(key);
  };
  return [
    informers.informer(serviceaccounts).addHandler({ onAdd: retry }),
    informers.informer(resourcequotas).addHandler({
      onUpdate(before, quota) {
        if (!deepEqual(before.status.hard, quota.status.hard)) retry(quota);
      },
      onDelete: retry,
    }),
  ];
}
