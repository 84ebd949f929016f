import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import type { Listener } from '../model/model.ts';
import type { Socket } from '../model/sockets.ts';
import { type Plan, type PlanOptions, planProxy } from './plan.ts';

/** Plans again only if the listeners or the options have changed. A change of endpoints keeps both. */
export class PlanCache {
  #last: { readonly listeners: readonly Listener[]; readonly options: object; readonly plan: Plan } | undefined;

  *plan(sockets: readonly Socket[], given: PlanOptions): Steps<Plan> {
    const listeners = sockets.flatMap((socket) => socket.listeners);
    const options = { ...given, rejected: [...given.rejected] };
    const last = this.#last;
    const isCurrent =
      last?.listeners.length === listeners.length &&
      last.listeners.every((listener, i) => listener === listeners[i]) &&
      deepEqual(last.options, options);
    if (isCurrent) return last.plan;
    const plan = yield* planProxy(sockets, given);
    this.#last = { listeners, options, plan };
    return plan;
  }
}
