import type { DeviceTaintRule } from '../../../../kube/api/resource/v1.gen.ts';
import { countSet } from '../../../../kube/api/validation/constraints.ts';
import { formatTime } from '../../../../kube/schema/scalars/time.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { validateDeviceTaintRule, validateDeviceTaintRuleStatus } from '../../validation/devices/device-taint-rule.ts';
import { age, since } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { updateOnlyStatus, updateSpec } from '../shared/spec-and-status.ts';

function selectorWarnings(
  { spec: { deviceSelector } }: DeviceTaintRule,
  _old: unknown,
  minor = baselineMinor,
): string[] {
  if (minor < 38 || !deviceSelector || countSet(deviceSelector) > 0) return [];
  return [
    'spec.deviceSelector: an empty selector matches every device from every driver in the cluster; set `all: true` to make this explicit and silence this warning',
  ];
}

/** https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/#device-taints-and-tolerations */
export const deviceTaintRule = define<DeviceTaintRule>({
  prepareForCreate: (rule, context) => {
    rule.status = {};
    rule.metadata.generation = 1;
    rule.spec.taint.timeAdded ??= formatTime(context.now);
  },
  prepareForUpdate: (rule, old, context) => {
    const { taint } = rule.spec;
    // tolerationSeconds count from timeAdded, so a new effect starts them again.
    if (taint.effect !== old.spec.taint.effect && taint.timeAdded === old.spec.taint.timeAdded) delete taint.timeAdded;
    taint.timeAdded ??= formatTime(context.now);
    updateSpec<DeviceTaintRule>(rule, old);
  },
  warnings: selectorWarnings,
  allowUnconditionalUpdate: false,
  validateCreate: (rule) => validateDeviceTaintRule(rule),
  validateUpdate: validateDeviceTaintRule,
  subresources: { status: { prepareForUpdate: updateOnlyStatus, validateUpdate: validateDeviceTaintRuleStatus } },
  tableCells: (rule, now) => {
    const { key, value = '', effect, timeAdded } = rule.spec.taint;
    return [rule.metadata.name, key, value, effect, since(timeAdded, now), age(rule, now)];
  },
});
