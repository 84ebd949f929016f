import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { DeviceTaintRule } from '../../../kube/api/resource/v1.gen.ts';

export const EVICTION_CONDITION = 'EvictionInProgress';

export interface RuleImpact {
  /** The pods that the rule has yet to evict, or would with the effect NoExecute. */
  readonly pending: readonly Pod[];
  /** Evictions since this process became leader. */
  readonly evicted: number;
  /** Counts the devices that the rule selects. */
  readonly devices: () => { readonly published: number; readonly allocated: number };
}

const count = (n: number, noun: string): string => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** The rule's EvictionInProgress condition. The reasons and messages are those of Kubernetes. */
export function evictionCondition({ metadata, spec }: DeviceTaintRule, { pending, evicted, devices }: RuleImpact) {
  const namespaces = new Set(pending.map((pod) => pod.metadata.namespace)).size;
  const pods = count(pending.length, 'pod');
  const where = namespaces === 1 ? '1 namespace' : `${namespaces} different namespaces`;
  const done = evicted > 0 ? [`${count(evicted, 'pod')} evicted since starting the controller.`] : [];
  const condition = (status: string, reason: string, ...sentences: readonly string[]) => ({
    type: EVICTION_CONDITION,
    status,
    observedGeneration: metadata.generation,
    reason,
    message: [...sentences, ...done].join(' '),
  });
  const { effect } = spec.taint;
  if (effect === 'None')
    return condition(
      'False',
      'NoEffect',
      ...Object.entries(devices()).map(([kind, n]) => `${count(n, `${kind} device`)} selected.`),
      `${pods} would be evicted in ${where} if the effect was NoExecute.`,
      'This information will not be updated again. Recreate the DeviceTaintRule to trigger an update.',
    );
  if (effect !== 'NoExecute')
    return condition('False', 'OtherEffect', 'Eviction only happens for the NoExecute effect.');
  const need = pending.length === 1 ? 'needs' : 'need';
  if (pending.length > 0) return condition('True', 'PodsPendingEviction', `${pods} ${need} to be evicted in ${where}.`);
  return condition('False', evicted > 0 ? 'Completed' : 'NotStarted');
}
