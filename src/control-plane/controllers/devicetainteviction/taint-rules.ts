import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { selectsDevice } from '../../../kube/api/helpers/device-taint-rules.ts';
import { isReservedForPod } from '../../../kube/api/helpers/resource-claims.ts';
import { findCondition, hasCondition, setCondition } from '../../../kube/api/machinery/conditions.ts';
import {
  type DeviceTaintRule,
  devicetaintrules,
  type ResourceClaim,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { podsWithClaim } from '../shared/pods-by-resource-claim.ts';
import { startReconciler } from '../shared/start.ts';
import { writeStatus } from '../shared/write-status.ts';
import { currentSlices, ruleEvictionTime } from './eviction-time.ts';
import { EVICTION_CONDITION, evictionCondition } from './rule-condition.ts';

/** Counting a rule's pods reads every claim, so progress is reported at most this often. */
const STATUS_DELAY_MS = 5000;

export interface TaintRules extends ControllerHandle {
  readonly informer: Informer<DeviceTaintRule>;
  /** Call when a pod that these rules taint is evicted, or is scheduled for eviction. */
  touched(rules: readonly DeviceTaintRule[], evicted: boolean): void;
}

/** Reports the progress of evictions in the status of DeviceTaintRules. */
export function startRuleStatus(
  context: ControllerContext,
  claims: Informer<ResourceClaim>,
  allPods: Informer<Pod>,
): TaintRules {
  const { client, clock } = context;
  const informer = context.informers.informer(devicetaintrules);
  const slices = context.informers.informer(resourceslices);
  /** By the rule's UID. */
  const evictions = new Map<string, number>();
  let recount: (name: string) => void;

  function pendingPods(rule: DeviceTaintRule): Pod[] {
    const evicting = { ...rule, spec: { ...rule.spec, taint: { ...rule.spec.taint, effect: 'NoExecute' as const } } };
    const users = claims.store
      .list()
      .filter((claim) => Number.isFinite(ruleEvictionTime(claim, evicting)))
      .flatMap((claim) => podsWithClaim(allPods, claim).filter((pod) => isReservedForPod(claim, pod)));
    return [...new Set(users)].filter(({ metadata, spec }) => spec.nodeName && !metadata.deletionTimestamp);
  }

  function devicesOf(rule: DeviceTaintRule) {
    const pools = Map.groupBy(slices.store.list(), ({ spec }) => `${spec.driver}/${spec.pool.name}`);
    const published = [...pools.values()]
      .flatMap(currentSlices)
      .flatMap(({ spec: { driver, pool, devices = [] } }) =>
        devices.filter(({ name }) => selectsDevice(rule, { driver, pool: pool.name, device: name })),
      );
    const allocated = claims.store.list().flatMap(({ status }) => status.allocation?.devices?.results ?? []);
    return { published: published.length, allocated: allocated.filter((one) => selectsDevice(rule, one)).length };
  }

  const { stop } = startReconciler(context, {
    name: 'device_taint_rule_status',
    workers: 1,
    waitFor: [informer, claims, slices, allPods],
    observe: (queue) => {
      recount = (name) => queue.addAfter(name, STATUS_DELAY_MS);
      return [
        informer.addHandler({
          onAdd: ({ metadata }) => queue.add(metadata.name),
          onUpdate: (before, { metadata }) => {
            const isSame = before.metadata.uid === metadata.uid && before.metadata.generation === metadata.generation;
            if (!isSame) queue.add(metadata.name);
          },
          onDelete: ({ metadata }) => void evictions.delete(metadata.uid),
        }),
      ];
    },
    async reconcile(name) {
      const rule = informer.store.get('', name);
      if (!rule) return;
      const { conditions } = rule.status;
      const isCurrent = findCondition(conditions, EVICTION_CONDITION)?.observedGeneration === rule.metadata.generation;
      if (isCurrent && rule.spec.taint.effect !== 'NoExecute') return;
      const impact = {
        pending: pendingPods(rule),
        evicted: evictions.get(rule.metadata.uid) ?? 0,
        devices: () => devicesOf(rule),
      };
      const condition = evictionCondition(rule, impact);
      // Pending pods may also be deleted by others, or lose their claims.
      if (condition.status === 'True') recount(name);
      if (isCurrent && hasCondition(conditions, condition)) return;
      await writeStatus(client, devicetaintrules, rule, (newest) => ({
        ...newest,
        status: { conditions: setCondition(newest.status.conditions, condition, clock.now()) },
      }));
    },
  });

  return {
    informer,
    stop,
    touched(rules, evicted) {
      for (const { metadata } of rules) {
        if (evicted) evictions.set(metadata.uid, (evictions.get(metadata.uid) ?? 0) + 1);
        recount(metadata.name);
      }
    },
  };
}
